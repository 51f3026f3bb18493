/** Counts the calls and the bytes of etcd clients for the node's metrics. */
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';

import { GRPC } from './contract/etcd-errors.ts';
import { parseGrpcTimeout } from './grpc/server.ts';
import type { EtcdMethod } from './methods/method.ts';
import { METHODS_BY_GRPC_PATH } from './methods/method-table.ts';

/**
 * A client that cancels a call after this share of its timeout has given up because of that timeout. Its
 * clock started before the call arrived.
 */
const TIMED_OUT_SHARE = 0.9;

const GRPC_PATHS = new Map(Array.from(METHODS_BY_GRPC_PATH, ([path, method]) => [method, path]));

export interface CallCounterDeps {
  /** Returns the milliseconds of a monotonic clock. */
  readonly now: () => number;
  /** The counters of each method, by its gRPC path. */
  readonly counters: ReadonlyMap<string, { recordBegin(): void; recordEnd(code: number, ms: number): void }>;
}

export class CallCounter {
  readonly #host: CallCounterDeps;
  readonly #open = new Set<Socket>();
  readonly #closed = { sentBytes: 0, receivedBytes: 0 };

  constructor(host: CallCounterDeps) {
    this.#host = host;
  }

  /** The bytes of all connections so far. */
  get bytes(): { readonly sentBytes: number; readonly receivedBytes: number } {
    let { sentBytes, receivedBytes } = this.#closed;
    for (const { bytesWritten, bytesRead } of this.#open) {
      sentBytes += bytesWritten;
      receivedBytes += bytesRead;
    }
    return { sentBytes, receivedBytes };
  }

  countBytes(socket: Socket): void {
    this.#open.add(socket);
    socket.once('close', () => {
      this.#open.delete(socket);
      this.#closed.sentBytes += socket.bytesWritten;
      this.#closed.receivedBytes += socket.bytesRead;
    });
  }

  /** Counts a call with the status that its client was sent, so calls that were rejected count too. */
  countGrpcCall(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const { now, counters } = this.#host;
    const counter = counters.get(headers[':path'] ?? '');
    if (counter === undefined) return;
    const begunAt = now();
    counter.recordBegin();
    stream.on('close', () => {
      const ms = now() - begunAt;
      counter.recordEnd(sentCodeOf(stream) ?? cancellationCode(headers, ms), ms);
    });
  }

  /** Counts a call of the gateway. Returns a function that counts its end. */
  countJsonCall(method: EtcdMethod): (code: number) => void {
    const { now, counters } = this.#host;
    const counter = counters.get(GRPC_PATHS.get(method) ?? '');
    const begunAt = now();
    counter?.recordBegin();
    return (code) => counter?.recordEnd(code, now() - begunAt);
  }
}

function sentCodeOf({ sentHeaders, sentTrailers }: Partial<ServerHttp2Stream>): number | null {
  const status = sentTrailers?.['grpc-status'] ?? sentHeaders?.['grpc-status'];
  return status === undefined ? null : Number(status);
}

function cancellationCode(headers: IncomingHttpHeaders, afterMs: number): number {
  const timeoutMs = parseGrpcTimeout(headers) ?? Infinity;
  return afterMs >= TIMED_OUT_SHARE * timeoutMs ? GRPC.DEADLINE_EXCEEDED : GRPC.CANCELLED;
}
