/**
 * Validates a transaction on the node that receives it, before it enters the log. The check for duplicate
 * writes here is stricter than the state machine's check. It covers all branches and whole ranges, while the
 * state machine sees only the keys that actually change.
 */
import type {
  Bytes,
  KeyRange,
  ReadStep,
  ReadTxn,
  TxnOperation,
  TxnStep,
} from '../../kv/contract/operation-and-query-types.ts';
import type { TextRange } from '../../kv/tables/key-text.ts';
import { isRead } from '../../ops/index.ts';
import { declaredKeyAccessesOf, hasDynamicKeys, touchedRangeOf } from '../../ops/touched-keys.ts';
import type { ErrorCode } from '../errors.ts';
import { checkTxnDepth, checkTxnItems, maxTxnItems } from './txn-decode-budget.ts';

export interface TxnRejection {
  readonly code: ErrorCode;
  readonly message: string;
}

/** Whether no branch of the transaction writes. Such a transaction is a query and needs no log entry. */
export function isReadOnly(txn: TxnOperation): txn is ReadTxn {
  return [...txn.do, ...txn.otherwise].every(isReadOnlyStep);
}

function isReadOnlyStep(step: TxnStep): step is ReadStep {
  if (step.type === 'txn') return isReadOnly(step);
  return isRead(step);
}

/** Returns why the transaction is rejected, or null if it is valid. */
export function checkTxn(txn: TxnOperation, maxOperations: number): TxnRejection | null {
  const tooLarge = checkTxnSize(txn, maxOperations);
  if (tooLarge !== null) return tooLarge;
  const duplicateAt = collectTxnWriteSet(txn, '').duplicateAt;
  if (duplicateAt === null) return null;
  return { code: 'DUPLICATE_KEY', message: `${duplicateAt} writes the same key as an earlier operation` };
}

/**
 * Checks only the lengths of a transaction's lists, as etcd does: each may have `maxOperations` items, and a
 * nested transaction gets what the longest list of its parent leaves. Each key of a `get` counts as one step.
 */
export function checkTxnSize(txn: TxnOperation, maxOperations: number): TxnRejection | null {
  const { operations, items, depth } = measureTxn(txn);
  const message =
    operations > maxOperations
      ? `${operations} operations or compares; the limit is ${maxOperations} (maxTxnOps)`
      : (checkTxnItems(items, maxTxnItems(maxOperations)) ?? checkTxnDepth(depth))?.message;
  return message === undefined ? null : { code: 'TOO_MANY_OPERATIONS', message };
}

interface TxnSize {
  /** What counts against `maxTxnOps`. */
  readonly operations: number;
  readonly items: number;
  readonly depth: number;
}

function measureTxn({ when, do: first, otherwise }: TxnOperation): TxnSize {
  const lengths = [first, otherwise].map((steps) => steps.reduce((sum, step) => sum + stepCountOf(step), 0));
  let operations = 0;
  let depth = 0;
  let items = lengths.reduce((sum, length) => sum + length, when.length);
  for (const step of [...first, ...otherwise]) {
    if (step.type !== 'txn') continue;
    const nested = measureTxn(step);
    operations = Math.max(operations, nested.operations);
    depth = Math.max(depth, nested.depth);
    items += nested.items;
  }
  return { operations: operations + Math.max(when.length, ...lengths), items, depth: depth + 1 };
}

function stepCountOf(step: TxnStep): number {
  const read = step.type === 'historical' ? step.read : step;
  return read.type === 'get' ? Math.max(1, read.keys.length) : 1;
}

/** All keys and ranges that a transaction may write, in any of its branches. */
interface TxnWriteSet {
  readonly keys: readonly string[];
  readonly ranges: readonly TextRange[];
  /**
   * The path, such as `do[1]`, of a step that may write a key a second time; null if there is no such step.
   */
  readonly duplicateAt: string | null;
}

/**
 * Collects the keys and ranges that a transaction may write, and detects duplicate writes. As in etcd, the
 * two branches may write the same key, but two steps of one branch may not.
 */
function collectTxnWriteSet(txn: TxnOperation, path: string): TxnWriteSet {
  const first = writesOfSteps(txn.do, `${path}do`);
  const second = writesOfSteps(txn.otherwise, `${path}otherwise`);
  return {
    keys: first.keys.concat(second.keys),
    ranges: first.ranges.concat(second.ranges),
    duplicateAt: first.duplicateAt ?? second.duplicateAt,
  };
}

function writesOfSteps(steps: readonly TxnStep[], path: string): TxnWriteSet {
  const sets = steps.map((step, number) => writesOfStep(step, `${path}[${number}]`));
  const [only] = sets;
  if (only !== undefined && sets.length === 1) return only;
  const keys: WrittenKey[] = [];
  const ranges: DeletedRange[] = [];
  for (const [step, set] of sets.entries()) {
    for (const start of set.keys) keys.push({ start, step });
    for (const { start, end } of set.ranges) ranges.push({ start, end, step });
  }
  keys.sort(byStart);
  ranges.sort(byStart);
  const step = findDuplicateStep(keys, ranges);
  const nested = sets.find((set, number) => set.duplicateAt !== null && number <= step)?.duplicateAt;
  return {
    keys: keys.map(({ start }) => start),
    ranges,
    duplicateAt: nested ?? (step === Infinity ? null : `${path}[${step}]`),
  };
}

interface WrittenKey {
  readonly start: string;
  /** The number of the step that writes it. */
  readonly step: number;
}

type DeletedRange = WrittenKey & TextRange;

function byStart(one: WrittenKey, other: WrittenKey): number {
  return one.start < other.start ? -1 : one.start > other.start ? 1 : 0;
}

/**
 * Returns the later of two steps that write the same key; Infinity if there are none. Both lists are sorted,
 * and are walked once, because comparing each key with each range would take seconds for the largest
 * transactions.
 */
function findDuplicateStep(keys: readonly WrittenKey[], ranges: readonly DeletedRange[]): number {
  let found = Infinity;
  /** Of the ranges that have begun, the two that reach furthest and belong to different steps. */
  let furthest: DeletedRange[] = [];
  let begun = 0;
  for (const [at, { start: key, step }] of keys.entries()) {
    for (let range = ranges[begun]; range !== undefined && range.start <= key; range = ranges[begun]) {
      const [first = range, ...others] = [...furthest, range].toSorted(byEndDescending);
      furthest = [first, ...others.filter((other) => other.step !== first.step).slice(0, 1)];
      begun += 1;
    }
    const previous = keys[at - 1];
    const other =
      previous?.start === key && previous.step !== step
        ? previous
        : furthest.find((range) => range.step !== step && isInRange(key, range));
    if (other !== undefined) found = Math.min(found, Math.max(step, other.step));
  }
  return found;
}

function byEndDescending({ end: one }: TextRange, { end: other }: TextRange): number {
  return one === other ? 0 : other !== null && (one === null || one > other) ? -1 : 1;
}

function writesOfStep(step: TxnStep, at: string): TxnWriteSet {
  if (step.type === 'txn') return collectTxnWriteSet(step, `${at}.`);
  const keys: string[] = [];
  const ranges: TextRange[] = [];
  for (const access of isRead(step) || hasDynamicKeys(step) ? [] : declaredKeyAccessesOf(step)) {
    if (access.does === 'write') keys.push(toLatin1(access.key) + (access.isPrefix ? UNKNOWN_SUFFIX : ''));
    if (access.does === 'delete') ranges.push(toLatin1Range(touchedRangeOf(access)));
  }
  return { keys, ranges, duplicateAt: null };
}

/**
 * A put with the `sequential` flag appends its revision to its key, but that revision is unknown until the
 * put is applied. The check for duplicate writes appends this character instead. It is not a byte value, so
 * the result differs from every ordinary key, but still falls within a range delete of the put's prefix. The
 * state machine checks the real key later.
 */
const UNKNOWN_SUFFIX = '\u0100';

function toLatin1Range({ start, end }: KeyRange): TextRange {
  const first = toLatin1(start);
  if (end === null) return { start: first, end: `${first}\0` };
  return { start: first, end: end.length === 0 ? null : toLatin1(end) };
}

function isInRange(key: string, { start, end }: TextRange): boolean {
  return key >= start && (end === null || key < end);
}

/**
 * Converts a key to a string with one character per byte, so that keys compare by value and in byte order.
 * All bytes are passed to one call of `String.fromCharCode`, which is twenty times as fast as a loop. That
 * call needs eight bytes of memory per argument, so long keys use Node's `Buffer` instead if it is available.
 */
export function toLatin1(key: Bytes): string {
  if (key.length > 256 && typeof Buffer !== 'undefined') return Buffer.from(key).toString('latin1');
  return Reflect.apply(String.fromCharCode, null, key);
}
