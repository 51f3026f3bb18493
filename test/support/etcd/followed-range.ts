/**
 * A watch of etcd's API that continues at another node after its connection is lost, as etcd's clients do.
 */
import type { WatchResponse } from '../../../src/etcd/schema/watch.ts';
import { EtcdConnection } from './connection.ts';
import { WATCH } from './methods.ts';

export class FollowedRange implements Disposable {
  /** The revisions that were reported. */
  readonly reported = new Set<number>();
  readonly violations: string[] = [];
  /** Everything up to this revision was reported. */
  revision = 0;
  /** How often the watch was opened again. */
  reopened = -1;
  readonly #anyNode: () => string;
  #connection: EtcdConnection | null = null;
  #isClosed = false;

  constructor(prefix: string, anyNode: () => string) {
    this.#anyNode = anyNode;
    void this.#follow(Buffer.from(prefix));
  }

  async #follow(key: Buffer): Promise<void> {
    const end = Buffer.from(key);
    end[end.length - 1] = (end.at(-1) ?? 0) + 1;
    while (!this.#isClosed) {
      this.reopened += 1;
      using connection = new EtcdConnection(this.#anyNode());
      this.#connection = connection;
      const stream = connection.open(WATCH);
      stream.send({ create_request: { key, range_end: end, start_revision: this.revision + 1 } });
      try {
        for await (const response of stream.responses) this.#heard(response);
      } catch {
        // The connection is lost, and the next one continues.
      }
    }
  }

  #heard({ events, canceled, cancel_reason: reason }: WatchResponse): void {
    if (canceled) this.violations.push(`the watch was cancelled: ${reason}`);
    const revisions = new Set(events.map(({ kv }) => kv?.mod_revision ?? 0));
    for (const revision of revisions) {
      if (revision <= this.revision) {
        this.violations.push(`revision ${revision} was reported after ${this.revision}`);
      }
      this.reported.add(revision);
      this.revision = revision;
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#connection?.[Symbol.dispose]();
  }
}
