import type { Millis } from '../../base/clock.ts';
import { Histogram } from './histogram.ts';

/** What a node has counted of the clients of etcd. */
export interface GrpcTraffic {
  /** The counters of every method, by its path, such as `/etcdserverpb.KV/Range`. */
  readonly methods: ReadonlyMap<string, MethodMetrics>;
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** The calls of one method of etcd's API, over gRPC and through the JSON gateway. */
export class MethodMetrics {
  readonly isUnary: boolean;
  readonly durations = new Histogram();
  readonly #ended = new Map<number, number>();
  #begun = 0;

  constructor({ kind }: { readonly kind: 'unary' | 'serverStream' | 'stream' }) {
    this.isUnary = kind === 'unary';
  }

  get begun(): number {
    return this.#begun;
  }

  /** The number of calls that have finished, by their gRPC status code. */
  get ended(): ReadonlyMap<number, number> {
    return this.#ended;
  }

  recordBegin(): void {
    this.#begun += 1;
  }

  recordEnd(code: number, ms: Millis): void {
    this.#ended.set(code, (this.#ended.get(code) ?? 0) + 1);
    this.durations.observe(ms);
  }
}
