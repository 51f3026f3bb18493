/**
 * Draws random transactions: conditions of every kind on existing and missing keys and ranges, and steps that may
 * affect each other. Many transactions fail in the middle, some are refused before they reach the log, and some only
 * read.
 */
import type {
  Compare,
  Condition,
  KvRecord,
  Operand,
  TxnOperation,
  TxnStep,
} from '../../../kv/contract/operation.ts';
import type { RandomStream } from '../../kernel/random.ts';
import { generatorsOn } from '../../model/operations.ts';
import type { Source } from '../../model/row.ts';
import { anyKey, anyRange, bytes, drawGet, drawScan, one } from './keys.ts';
import type { Seen } from './memory.ts';
import { drawPast } from './past.ts';
import { pickWeighted, sourceOf } from './writes.ts';

const DEPTH_MAX = 3;
const OPERATORS = ['=', '!=', '<', '>'] as const;
const OPERANDS = ['value', 'value', 'version', 'createRevision', 'modRevision', 'lease'] as const;

/** The kinds of steps: the writes from the table of operations, a read, and a nested transaction. */
const STEPS = [...generatorsOn('txn'), { weight: 20, kind: 'read' }, { weight: 10, kind: 'txn' }] as const;

/** Two contradictory conditions, with which a put always fails. */
const IMPOSSIBLE: readonly Condition[] = [{ type: 'absent' }, { type: 'present' }];

export function drawAnyTxn(draws: RandomStream, seen: Seen, unique: string): TxnOperation {
  return new Draft(draws, seen, unique).txn(1);
}

class Draft {
  readonly #draws: RandomStream;
  readonly #seen: Seen;
  readonly #source: Source;

  constructor(draws: RandomStream, seen: Seen, unique: string) {
    this.#draws = draws;
    this.#seen = seen;
    let values = 0;
    this.#source = sourceOf(draws, seen, () => {
      values += 1;
      return `${unique}.${values}`;
    });
  }

  txn(depth: number): TxnOperation {
    const when = this.#several(0, 2, () => this.#compare());
    return { type: 'txn', when, do: this.#branch(depth), otherwise: this.#branch(depth) };
  }

  #branch(depth: number): readonly TxnStep[] {
    if (this.#draws.chance(30)) return this.#several(0, 2, () => this.#read());
    const steps = this.#several(1, 3, () => this.#step(depth));
    // Sometimes append a put that must fail, to test that the earlier steps are rolled back.
    return this.#draws.chance(20) ? [...steps, this.#failingPut()] : steps;
  }

  #several<Item>(least: number, most: number, draw: () => Item): readonly Item[] {
    return Array.from({ length: this.#draws.between(least, most) }, draw);
  }

  #step(depth: number): TxnStep {
    const choice = pickWeighted(this.#draws, STEPS);
    if ('draw' in choice) return choice.draw(this.#source);
    return choice.kind === 'read' || depth === DEPTH_MAX ? this.#read() : this.txn(depth + 1);
  }

  #read(): TxnStep {
    const kind = this.#draws.below(100);
    if (kind < 40) return drawGet(this.#draws);
    return kind < 70 ? drawScan(this.#draws) : drawPast(this.#draws, this.#seen);
  }

  #failingPut(): TxnStep {
    const [key, value] = [this.#source.key('any'), this.#source.value()];
    return { type: 'put', key, value, conditions: IMPOSSIBLE, returnPrevious: this.#draws.chance(30) };
  }

  #compare(): Compare {
    const key = anyKey(this.#draws);
    const target = this.#draws.chance(20) ? anyRange(this.#draws) : one(key);
    const operand = this.#operand(this.#seen.records.get(key));
    return { target, operator: this.#draws.pick(OPERATORS), operand };
  }

  #operand(known: KvRecord | undefined): Operand {
    const type = this.#draws.pick(OPERANDS);
    if (type === 'value') return { type, value: known?.value ?? bytes('0') };
    if (type === 'lease') return { type, lease: BigInt(this.#draws.below(2)) };
    const number = Math.max(0, (known?.[type] ?? 0) + this.#draws.between(-1, 1));
    return { type, number };
  }
}
