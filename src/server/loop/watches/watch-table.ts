import { IdMap } from '../../../base/id-map.ts';
import type { RequestId } from '../../../wire/messages/client-protocol.ts';
import type { ConnectionId } from '../../contract/loop-types.ts';
import type { ServerWatch } from './watch-types.ts';

/** All watches, indexed by connection and then by the request id that the client chose for the watch. */
export class WatchTable {
  readonly #watches = new Map<ConnectionId, IdMap<RequestId, ServerWatch>>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  find(connection: ConnectionId, id: RequestId): ServerWatch | undefined {
    return this.#watches.get(connection)?.get(id);
  }

  countOf(connection: ConnectionId): number {
    return this.#watches.get(connection)?.size ?? 0;
  }

  add(watch: ServerWatch): void {
    this.#watches.getOrInsertComputed(watch.connection, () => new IdMap()).set(watch.id, watch);
    this.#count += 1;
  }

  /** Removes a watch, which must be in the table. */
  remove({ connection, id }: ServerWatch): void {
    const others = this.#watches.get(connection);
    others?.delete(id);
    if (others?.size === 0) this.#watches.delete(connection);
    this.#count -= 1;
  }

  /** Yields the watches of a connection. Skips watches that are removed during the iteration. */
  *ofConnection(connection: ConnectionId): Generator<ServerWatch> {
    yield* this.#watches.get(connection)?.values() ?? [];
  }

  /**
   * Yields the watches of WebSocket clients. A connection of an adapter takes one step, however many watches
   * it has.
   */
  *ofWebSockets(): Generator<ServerWatch> {
    for (const watches of this.#watches.values()) {
      for (const watch of watches.values()) {
        if (watch.isLocal) break;
        yield watch;
      }
    }
  }

  *all(): Generator<ServerWatch> {
    for (const watches of this.#watches.values()) yield* watches.values();
  }
}

export function groupByConnection(
  watches: Iterable<ServerWatch>,
): ReadonlyMap<ConnectionId, readonly ServerWatch[]> {
  return Map.groupBy(watches, ({ connection }) => connection);
}
