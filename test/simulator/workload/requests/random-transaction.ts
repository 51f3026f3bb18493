/**
 * Draws random transactions: conditions of every kind on existing and missing keys and ranges, and steps that
 * may affect each other. Many transactions fail in the middle, some are rejected before they reach the log,
 * and some only read.
 */

import type { RandomStream } from '../../../../src/base/seeded-random.ts';
import type {
  Compare,
  Condition,
  KvRecord,
  Operand,
  TxnOperation,
  TxnStep,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import type { RandomWriteInputs } from '../../model/operation-model.ts';
import { writeGeneratorsFor } from '../../model/operations.ts';
import type { KnownState } from './client-observed-state.ts';
import { generateHistoricalRead } from './historical-reads.ts';
import { bytes, generateGet, generateScan, randomRange, randomWorkloadKey, singleKey } from './keys.ts';
import { createWriteSource, pickWeighted } from './writes.ts';

const MAX_DEPTH = 3;
const OPERATORS = ['=', '!=', '<', '>'] as const;
const OPERANDS = ['value', 'value', 'version', 'createRevision', 'modRevision', 'lease'] as const;

/** The kinds of steps: the writes from the table of operations, a read, and a nested transaction. */
const STEPS = [
  ...writeGeneratorsFor('txn'),
  { weight: 20, kind: 'read' },
  { weight: 10, kind: 'txn' },
] as const;

/** Two contradictory conditions, with which a put always fails. */
const IMPOSSIBLE: readonly Condition[] = [{ type: 'absent' }, { type: 'present' }];

export function generateRandomTxn(draws: RandomStream, known: KnownState, unique: string): TxnOperation {
  return new TxnGenerator(draws, known, unique).txn(1);
}

class TxnGenerator {
  readonly #draws: RandomStream;
  readonly #known: KnownState;
  readonly #source: RandomWriteInputs;

  constructor(draws: RandomStream, known: KnownState, unique: string) {
    this.#draws = draws;
    this.#known = known;
    let values = 0;
    this.#source = createWriteSource(draws, known, () => {
      values += 1;
      return `${unique}.${values}`;
    });
  }

  txn(depth: number): TxnOperation {
    const when = this.#generateList(0, 2, () => this.#generateCompare());
    return { type: 'txn', when, do: this.#generateBranch(depth), otherwise: this.#generateBranch(depth) };
  }

  #generateBranch(depth: number): readonly TxnStep[] {
    if (this.#draws.chance(30)) return this.#generateList(0, 2, () => this.#generateReadStep());
    const steps = this.#generateList(1, 3, () => this.#generateStep(depth));
    // Sometimes append a put that must fail, to test that the earlier steps are rolled back.
    return this.#draws.chance(20) ? [...steps, this.#failingPut()] : steps;
  }

  #generateList<Item>(least: number, most: number, draw: () => Item): readonly Item[] {
    return Array.from({ length: this.#draws.between(least, most) }, draw);
  }

  #generateStep(depth: number): TxnStep {
    const choice = pickWeighted(this.#draws, STEPS);
    if ('draw' in choice) return choice.draw(this.#source);
    return choice.kind === 'read' || depth === MAX_DEPTH ? this.#generateReadStep() : this.txn(depth + 1);
  }

  #generateReadStep(): TxnStep {
    const kind = this.#draws.below(100);
    if (kind < 40) return generateGet(this.#draws);
    return kind < 70 ? generateScan(this.#draws) : generateHistoricalRead(this.#draws, this.#known);
  }

  #failingPut(): TxnStep {
    const key = this.#source.key('any');
    const value = this.#source.value();
    return { type: 'put', key, value, conditions: IMPOSSIBLE, returnPrevious: this.#draws.chance(30) };
  }

  #generateCompare(): Compare {
    const key = randomWorkloadKey(this.#draws);
    const target = this.#draws.chance(20) ? randomRange(this.#draws) : singleKey(key);
    const operand = this.#generateOperand(this.#known.records.get(key));
    return { target, operator: this.#draws.pick(OPERATORS), operand };
  }

  #generateOperand(known: KvRecord | undefined): Operand {
    const type = this.#draws.pick(OPERANDS);
    if (type === 'value') return { type, value: known?.value ?? bytes('0') };
    if (type === 'lease') return { type, lease: BigInt(this.#draws.below(2)) };
    const number = Math.max(0, (known?.[type] ?? 0) + this.#draws.between(-1, 1));
    return { type, number };
  }
}
