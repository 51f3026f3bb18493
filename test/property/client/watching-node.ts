import type { ClientMessage, ServerMessage } from '../../../src/wire/messages/client-protocol.ts';
import { encodeWatchEvents } from '../../../src/wire/messages/watch-events.ts';

/** The number of events of a revision in the watched range. Most revisions have none. */
export type History = readonly number[];

interface Served {
  /** The next revision to send, and how many of its events were already sent. */
  revision: number;
  part: number;
  credit: number;
}

type Watched = Extract<ClientMessage, { type: 'watch' | 'credit' | 'cancel' }>;

/**
 * A node that serves watches as described in docs/reference/protocol.md, from the part of the history that it
 * has.
 */
export class WatchingNode {
  /** The last revision that this node has applied. */
  applied = 0;
  readonly #history: History;
  readonly #watches = new Map<number, Served>();

  constructor(history: History) {
    this.#history = history;
  }

  reset(): void {
    this.#watches.clear();
  }

  hear(message: Watched): readonly ServerMessage[] {
    const { id } = message;
    if (message.type === 'cancel') this.#watches.delete(id);
    if (message.type === 'credit') {
      const served = this.#watches.get(id);
      if (served !== undefined) served.credit += message.bytes;
    }
    if (message.type !== 'watch') return [];
    this.#watches.set(id, { revision: message.from, part: 0, credit: message.creditBytes });
    return [{ type: 'progress', id, revision: message.from - 1 }];
  }

  /** Sends at most this number of messages for each watch. */
  serve(most: number): readonly ServerMessage[] {
    return [...this.#watches].flatMap(([id, served]) => {
      const said: ServerMessage[] = [];
      while (said.length < most && served.credit > 0 && served.revision <= this.applied) {
        const message = this.#next(id, served);
        if (message !== null) said.push(message);
      }
      if (served.revision > this.applied && served.credit > 0) {
        said.push({ type: 'progress', id, revision: served.revision - 1 });
      }
      return said;
    });
  }

  /** Sends one event per message. */
  #next(id: number, served: Served): ServerMessage | null {
    const { revision, part } = served;
    const count = this.#history[revision] ?? 0;
    const more = part + 1 < count;
    served.revision = more ? revision : revision + 1;
    served.part = more ? part + 1 : 0;
    if (count === 0) return null;
    // Uses large keys, so that the watch's credit runs out.
    const key = new Uint8Array(200_000).fill(part);
    const events = encodeWatchEvents([{ type: 'delete', key, revision, previous: null }]);
    served.credit -= events.length;
    return { type: 'events', ids: [id], revision, more, events };
  }

  /** The node temporarily cannot continue the watches. */
  reject(): readonly ServerMessage[] {
    const ids = [...this.#watches.keys()];
    this.#watches.clear();
    const failed = { type: 'failed', code: 'NO_QUORUM', message: 'no', outcome: 'not-applied' } as const;
    return ids.map((id) => ({ ...failed, id, details: {} }));
  }
}
