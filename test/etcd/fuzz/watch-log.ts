import type { Json } from '../../../src/etcd/protobuf/types.ts';
import { Event } from '../../../src/etcd/schema/kv.ts';
import type { WatchResponse } from '../../../src/etcd/schema/watch.ts';
import type { EtcdConnection, Stream } from '../../support/etcd/connection.ts';
import { WATCH } from '../../support/etcd/methods.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { exact, type Fields } from './requests.ts';

/**
 * Collects what the watches of one stream report. Unlike `Transcript`, it works for watches that never get an
 * event.
 */
export class WatchLog implements Disposable {
  /** The reports of each watch, in the order of the requests. */
  readonly reports: Json[][] = [];
  readonly #stream: Stream<Fields, WatchResponse>;
  readonly #watches: readonly Fields[];
  readonly #byId = new Map<bigint, Json[]>();
  readonly #ended: Promise<never>;
  #progressed: (() => void) | null = null;

  private constructor(connection: EtcdConnection, watches: readonly Fields[]) {
    this.#watches = watches;
    this.#stream = connection.open({ ...WATCH, request: exact(WATCH.request) });
    this.#ended = this.#read();
    // Reported where the stream is awaited.
    this.#ended.catch(() => {});
  }

  /** Resolves when every watch is created or rejected. */
  static async open(connection: EtcdConnection, watches: readonly Fields[]): Promise<WatchLog> {
    const log = new WatchLog(connection, watches);
    for (const watch of watches) log.#stream.send({ create_request: watch });
    await Promise.race([
      log.#ended,
      waitFor('the watches', () => log.reports.length === watches.length || undefined),
    ]);
    return log;
  }

  get count(): number {
    return this.reports.reduce((sum, { length }) => sum + length, 0);
  }

  /**
   * Resolves when the server has answered a progress request. Rejects if the stream has failed. Watches that
   * start after `revision` are cancelled, because they would prevent the answer.
   */
  async caughtUp(revision: number): Promise<void> {
    for (const [id, report] of this.#byId) {
      if (Number(this.#watches[this.reports.indexOf(report)]?.['start_revision']) <= revision) continue;
      this.#byId.delete(id);
      this.#stream.send({ cancel_request: { watch_id: id } });
    }
    const progressed = new Promise<void>((resolve) => {
      this.#progressed = resolve;
    });
    this.#stream.send({ progress_request: {} });
    await Promise.race([this.#ended, progressed]);
  }

  async #read(): Promise<never> {
    for await (const response of this.#stream.responses) this.#heard(response);
    throw new Error(`the watches have ended: ${(await this.#stream.status).message}`);
  }

  #heard({ watch_id: id, created, canceled, compact_revision, cancel_reason, events }: WatchResponse): void {
    if (created) {
      const report: Json[] = [{ id: String(id), canceled, cancel_reason }];
      this.reports.push(report);
      if (!canceled) this.#byId.set(id, report);
    } else if (id === -1n) {
      this.#progressed?.();
    } else if (canceled) {
      this.#byId.get(id)?.push({ compact_revision });
    } else {
      this.#byId.get(id)?.push(...events.map((event) => Event.toJson(event)));
    }
  }

  [Symbol.dispose](): void {
    this.#stream.cancel();
  }
}
