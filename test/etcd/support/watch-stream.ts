import type { Etcd3, IEvent, IWatchRequest, IWatchResponse } from 'etcd3';

import { waitFor } from '../../support/harness/wait-for.ts';

/** One call of `Watch`, without a library that creates watches again. */
export class WatchStream implements Disposable {
  readonly #call: Awaited<ReturnType<Etcd3['watchClient']['watch']>>;
  readonly #responses: IWatchResponse[] = [];
  /** How the node has ended the stream. */
  error: Error | null = null;

  private constructor(call: Awaited<ReturnType<Etcd3['watchClient']['watch']>>) {
    this.#call = call;
    call.on('data', (response) => this.#responses.push(response));
    call.on('error', (error) => (this.error = error));
  }

  static async open(client: Etcd3): Promise<WatchStream> {
    return new WatchStream(await client.watchClient.watch());
  }

  ask(...requests: readonly IWatchRequest[]): void {
    for (const request of requests) this.#call.write(request);
  }

  /** Returns and forgets the next responses. Waits for them. */
  async next(count: number): Promise<readonly IWatchResponse[]> {
    await waitFor(`${count} responses`, () => (this.#responses.length >= count ? true : undefined));
    return this.#responses.splice(0, count);
  }

  [Symbol.dispose](): void {
    this.#call.cancel();
  }
}

/** Returns what differs from an empty response, in one line, with revisions relative to `base`. */
export function inWords(response: IWatchResponse, base: number): string {
  const { header, watch_id: id, created, canceled, fragment, compact_revision: compactRevision } = response;
  const words = [`watch ${id} at ${Number(header.revision) - base}`];
  if (created) words.push('created');
  if (canceled) words.push('canceled');
  if (fragment) words.push('fragment');
  if (compactRevision !== '0') words.push(`compacted to ${Number(compactRevision) - base}`);
  if (response.cancel_reason !== '') words.push(response.cancel_reason);
  return [...words, ...response.events.map((event) => eventInWords(event, base))].join(', ');
}

function eventInWords({ type, kv, prev_kv: previous }: IEvent, base: number): string {
  const at = Number(kv.mod_revision) - base;
  const before = previous === null ? '' : ` instead of ${previous.value.toString()}`;
  return `${type.toUpperCase()} ${kv.key.toString()}=${kv.value.toString()} at ${at}${before}`;
}
