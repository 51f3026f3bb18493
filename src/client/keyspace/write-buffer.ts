/**
 * The writes of one run of a `transact` function. A range delete discards the earlier writes in its range, so
 * a buffered write of a key is always newer than a deleted range that contains the key.
 *
 * A revision changes each key at most once, so the commit deletes a range around the keys written after it:
 *
 *   calls                              steps of the commit
 *   put b, delete [a, z)               delete [a, z)
 *   delete [a, z), put b               delete [a, b), put b, delete (b, z)
 *   delete [a, z), increment b by 2    delete [a, b), put b = "2", delete (b, z)
 */
import { encoder } from '../../wire/bytes/text-coders.ts';
import type { KeyRange, Operation, TxnStep } from '../../wire/messages/client-protocol.ts';
import { toLifetimeFields, toTtlField } from '../arguments/checked-options.ts';
import { isInAnyRange, isInRange } from '../arguments/internal-keys.ts';
import { compareKeys, keyBytes, keyText } from '../arguments/keys.ts';
import type { LeaseOptions, TtlOptions } from '../arguments/options.ts';
import { rangeAfter, subtractRanges } from '../arguments/ranges.ts';

export type BufferedWrite =
  | { readonly type: 'put'; readonly value: Uint8Array; readonly options: LeaseOptions & TtlOptions }
  | { readonly type: 'delete' }
  | { readonly type: 'increment'; readonly by: bigint; readonly ttlMs: number | undefined };

export interface KeyWrite {
  readonly key: Uint8Array;
  readonly write: BufferedWrite;
}

type Step = Extract<Operation, { type: 'put' | 'delete' | 'increment' | 'queuePush' }>;

/** A list is sent as a nested transaction, which takes only one place in the list that `maxTxnOps` limits. */
export type CommitStep = Step | Step[];

const PLAIN = { conditions: [], returnPrevious: false };

export class WriteBuffer {
  /** The last write of each key, by the text of the stored key. */
  readonly byKey = new Map<string, BufferedWrite>();
  /** The deleted ranges. None is empty, and no two overlap. */
  #deleted: readonly KeyRange[] = [];

  /** Returns the last write that affects a key, which may be the deletion of a range. */
  get(key: string): BufferedWrite | undefined {
    const isDeleted = this.#deleted.length > 0 && this.isInDeletedRange(keyBytes(key));
    return this.byKey.get(key) ?? (isDeleted ? { type: 'delete' } : undefined);
  }

  /** Returns the writes of single keys in a range, or all of them. */
  list(range?: KeyRange): readonly KeyWrite[] {
    const all = Array.from(this.byKey, ([key, write]) => ({ key: keyBytes(key), write }));
    return range === undefined ? all : all.filter(({ key }) => isInRange(key, range));
  }

  deleteRange(range: KeyRange): void {
    const isEmpty = !isInRange(range.start, range);
    if (isEmpty) return;
    for (const { key } of this.list(range)) this.byKey.delete(keyText(key));
    // Dropping the ranges inside the new range keeps it in one piece.
    const others = this.#deleted.filter((earlier) => subtractRanges(earlier, [range]).length > 0);
    this.#deleted = [...others, ...subtractRanges(range, others)];
  }

  isInDeletedRange(key: Uint8Array): boolean {
    return isInAnyRange(key, this.#deleted);
  }

  /** Returns the parts of a range that no range delete covers. Only their stored keys can affect a read. */
  undeletedParts(range: KeyRange): readonly KeyRange[] {
    return subtractRanges(range, this.#deleted);
  }

  toSteps(): CommitStep[] {
    const outside = this.list().filter(({ key }) => !this.isInDeletedRange(key));
    const steps: CommitStep[] = outside.map(({ key, write }) => toStep(key, write));
    for (const range of this.#deleted) {
      let rest: KeyRange | null = range;
      for (const { key, write } of this.list(range).toSorted((a, b) => compareKeys(a.key, b.key))) {
        if (write.type === 'delete') continue;
        const gap = rest && rangeAfter(rest, key, true);
        const put = toStep(key, withoutStoredValue(write));
        steps.push(gap === null ? put : [deleteStep(gap), put]);
        rest = rangeAfter(range, key, false);
      }
      if (rest !== null) steps.push(deleteStep(rest));
    }
    return steps;
  }
}

export function isCommitWrite(step: TxnStep): step is Step {
  return ['put', 'delete', 'increment', 'queuePush'].includes(step.type);
}

export function deleteStep(target: KeyRange): Extract<Operation, { type: 'delete' }> {
  return { type: 'delete', target, ...PLAIN };
}

/** Turns the increment of a deleted counter into a put, because the cluster would add to the stored value. */
function withoutStoredValue(write: BufferedWrite): BufferedWrite {
  if (write.type !== 'increment') return write;
  return { type: 'put', value: encoder.encode(`${write.by}`), options: { ttlMs: write.ttlMs } };
}

function toStep(key: Uint8Array, write: BufferedWrite): Step {
  switch (write.type) {
    case 'put':
      return { type: 'put', key, value: write.value, ...PLAIN, ...toLifetimeFields(write.options) };
    case 'delete':
      return deleteStep({ start: key, end: null });
    case 'increment':
      return { type: 'increment', key, by: write.by, ...toTtlField(write) };
  }
}
