import type { Edit } from '../../support/source-edits.ts';

/**
 * An invented client protocol, with a message in each direction that today's clients and nodes reject. All
 * real versions have the same protocol, so they cannot show that its negotiation works.
 */
export const NEXT_CLIENT_PROTOCOL: readonly Edit[] = [
  {
    file: 'src/client/engine/connection-pool.ts',
    find: 'endpoint.onWelcome(link);',
    replace: `endpoint.onWelcome(link);
    if (welcome.protocol >= 2) this.#outbox.add(connection, { type: 'invented' });`,
  },
  {
    file: 'src/server/loop/clients/connections.ts',
    find: 'this.#completeHandshake(client, message, now);',
    replace: `if (response.protocol >= 2) this.#deps.clients.send(connection, { type: 'invented' });
    this.#completeHandshake(client, message, now);`,
  },
  {
    file: 'src/wire/messages/client-codec.ts',
    find: 'requestProgress: { tag: 7, fields: { id: requestId } },',
    replace: 'requestProgress: { tag: 7, fields: { id: requestId } }, invented: { tag: 99, fields: {} },',
  },
  {
    file: 'src/wire/messages/client-codec.ts',
    find: 'events: { tag: 8, fields: { ids: singleOrListShape(requestId), revision: count, more: bool, events: bytes }, },',
    replace: `events: { tag: 8, fields: { ids: singleOrListShape(requestId), revision: count, more: bool, events: bytes } },
  invented: { tag: 99, fields: {} },`,
  },
  {
    file: 'src/wire/versions.ts',
    find: 'export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 1 };',
    replace: 'export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 2 };',
  },
];
