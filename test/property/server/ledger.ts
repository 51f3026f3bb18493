import { isRecordQueryResult } from '../../../src/kv/contract/query-kinds.ts';
import type { QueryResult, OperationResponse } from '../../../src/kv/contract/operation-and-query-types.ts';
import type { ServerMessage } from '../../../src/wire/messages/client-protocol.ts';

export type ResponseMessage = Extract<ServerMessage, { type: 'writeResponse' | 'readResponse' | 'failed' }>;

/** A client's request, and what was known to be committed when it was sent. */
export interface Asked {
  readonly id: number;
  readonly kind: 'increment' | 'put' | 'get' | 'count' | 'local';
  readonly askedAt: number;
  readonly lowerBound: Certain;
  readonly minRevision: number;
}

/** The minimum that every later linearizable read must return. */
interface Certain {
  readonly counter: bigint;
  readonly puts: number;
  readonly revision: number;
}

const NOTHING: Certain = { counter: 0n, puts: 0, revision: 1 };

export const COUNTER_KEY = Uint8Array.of(99);
/** The first byte of the keys of puts. Each put has its own key, so that a repeated one finds its key present. */
export const PUTS_PREFIX = 107;

export function putKey(id: number): Uint8Array {
  return Uint8Array.of(PUTS_PREFIX, id >> 16, (id >> 8) & 255, id & 255);
}

/** Records all responses to clients and checks them against the invariants. */
export class Ledger {
  #certain: Certain = NOTHING;
  readonly #values = new Set<bigint>();
  readonly #puts = new Map<number, 'applied' | 'not-applied' | 'unknown'>();
  #increments = 0;
  #unknownIncrements = 0;
  readonly counts = { answered: 0, rejected: 0, unknown: 0 };

  get certain(): Certain {
    return this.#certain;
  }

  /** The result of the request will never be known. */
  abandoned(asked: Asked): void {
    this.#failed(asked, 'unknown');
  }

  answered(asked: Asked, response: ResponseMessage): void {
    switch (response.type) {
      case 'failed':
        return this.#failed(asked, response.outcome);
      case 'writeResponse':
        this.counts.answered += 1;
        return this.#written(asked, response.response);
      case 'readResponse':
        this.counts.answered += 1;
        if (!isRecordQueryResult(response.result)) throw new Error('nobody asks for leases and fences');
        return this.#read(asked, response.revision, response.result);
    }
  }

  /** Checks the final state of a node against the responses. */
  settles(counter: bigint, exists: (key: Uint8Array) => boolean): void {
    const acked = BigInt(this.#increments);
    const most = acked + BigInt(this.#unknownIncrements);
    check(counter >= acked && counter <= most, `the counter is ${counter}, not within ${acked} and ${most}`);
    for (const [id, outcome] of this.#puts) {
      if (outcome !== 'unknown')
        check(exists(putKey(id)) === (outcome === 'applied'), `put ${id} was said to be ${outcome}`);
    }
  }

  #failed(asked: Asked, outcome: 'applied' | 'not-applied' | 'unknown'): void {
    check(outcome !== 'applied', 'nothing fails that was applied');
    this.counts[outcome === 'unknown' ? 'unknown' : 'rejected'] += 1;
    if (asked.kind === 'put') this.#puts.set(asked.id, outcome);
    if (asked.kind === 'increment' && outcome === 'unknown') this.#unknownIncrements += 1;
  }

  #written(asked: Asked, response: OperationResponse): void {
    check(
      response.type === asked.kind,
      `${asked.kind} ${asked.id} was answered by ${response.type}, maybe another's`,
    );
    if (response.type === 'increment') {
      check(!this.#values.has(response.value), `two increments were told ${response.value}`);
      check(
        response.value > asked.lowerBound.counter,
        `increment ${asked.id} was told a value of before it began`,
      );
      this.#values.add(response.value);
      this.#increments += 1;
      this.#raise({ counter: response.value });
    } else {
      this.#puts.set(asked.id, 'applied');
      this.#raise({ puts: this.#certain.puts + 1 });
    }
    this.#raise({ revision: response.revision });
  }

  #read(asked: Asked, revision: number, result: QueryResult): void {
    check(revision >= asked.minRevision, `read ${asked.id} fell behind the revision it asked for`);
    if (asked.kind === 'local') return;
    check(
      revision >= asked.lowerBound.revision,
      `read ${asked.id} saw revision ${revision}, after ${asked.lowerBound.revision}`,
    );
    if (result.type === 'get') {
      const counter = counterIn(result);
      check(
        counter >= asked.lowerBound.counter,
        `read ${asked.id} saw ${counter}, after ${asked.lowerBound.counter}`,
      );
      this.#raise({ counter });
    } else if (result.type === 'scan') {
      check(
        result.count >= asked.lowerBound.puts,
        `read ${asked.id} saw ${result.count} of ${asked.lowerBound.puts} puts`,
      );
    }
    this.#raise({ revision });
  }

  #raise(known: Partial<Certain>): void {
    const { counter, puts, revision } = this.#certain;
    this.#certain = {
      counter: known.counter !== undefined && known.counter > counter ? known.counter : counter,
      puts: Math.max(puts, known.puts ?? 0),
      revision: Math.max(revision, known.revision ?? 0),
    };
  }
}

export function counterIn(result: QueryResult): bigint {
  const value = result.type === 'get' ? result.records[0]?.value : undefined;
  return value === undefined ? 0n : BigInt(Buffer.from(value).toString());
}

export function check(holds: boolean, invariant: string): asserts holds {
  if (!holds) throw new Error(invariant);
}
