import { FEATURE_LEVELS, releaseForFeatureLevel } from '../../../src/wire/versions.ts';
import type { Edit } from '../../support/source-edits.ts';

const { min: MIN_LEVEL, max: LEVEL } = FEATURE_LEVELS;
const NEXT_LEVEL = LEVEL + 1;

/** The feature levels of this source and of the invented version, as a node's status reports them. */
export const RELEASE = releaseForFeatureLevel(LEVEL);
export const NEXT_RELEASE = releaseForFeatureLevel(NEXT_LEVEL);

/**
 * An invented next version with another feature level. From that level on it writes entries in a new format
 * and sends a new message. Older nodes end with an error when they apply such an entry, and close a
 * connection that brings such a message. Its client protocol is a new one, with a message in each direction
 * that older clients and nodes reject.
 */
export const NEXT_VERSION: readonly Edit[] = [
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
    file: 'src/server/cluster/peers.ts',
    find: "import { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';",
    replace: `import { cluster } from '../../wire/log/envelope.ts';
import { BootstrapRunner } from './bootstrap/bootstrap-runner.ts';`,
  },
  {
    file: 'src/server/cluster/peers.ts',
    find: 'this.members.onMembershipChanged(change, this.#links);',
    replace: 'this.members.onMembershipChanged(change, this.#links); cluster.level = this.members.level;',
  },
  {
    file: 'src/server/cluster/peers.ts',
    find: "this.#effects.post({ type: 'peerUp', peer, client: hello.client });",
    replace: `this.#effects.post({ type: 'peerUp', peer, client: hello.client });
    if (this.members.level >= ${NEXT_LEVEL}) this.send(peer, { type: 'invented' });`,
  },
  {
    file: 'src/wire/log/envelope.ts',
    find: 'const TIME_OFFSET = 2;',
    replace: `const TIME_OFFSET = 2; const INVENTED_FORMAT = 99; export const cluster = { level: ${LEVEL} };`,
  },
  {
    file: 'src/wire/log/envelope.ts',
    find: 'view.setUint8(0, ENVELOPE_FORMAT);',
    replace: `view.setUint8(0, cluster.level < ${NEXT_LEVEL} ? ENVELOPE_FORMAT : INVENTED_FORMAT);`,
  },
  {
    file: 'src/wire/log/envelope.ts',
    find: 'if (format !== ENVELOPE_FORMAT) throw new Error(`unknown envelope format ${format}`);',
    replace:
      'if (format !== ENVELOPE_FORMAT && format !== INVENTED_FORMAT) throw new Error(`unknown envelope format ${format}`);',
  },
  {
    file: 'src/wire/messages/peer-codec.ts',
    find: 'ping: { tag: 18, fields: {} },',
    replace: 'ping: { tag: 18, fields: {} }, invented: { tag: 99, fields: {} },',
  },
  {
    file: 'src/wire/versions.ts',
    find: 'export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 1 };',
    replace: 'export const CLIENT_PROTOCOL: VersionRange = { min: 1, max: 2 };',
  },
  {
    file: 'src/wire/versions.ts',
    find: `export const FEATURE_LEVELS: VersionRange = { min: ${MIN_LEVEL}, max: ${LEVEL} };`,
    replace: `export const FEATURE_LEVELS: VersionRange = { min: ${MIN_LEVEL}, max: ${NEXT_LEVEL} };`,
  },
];
