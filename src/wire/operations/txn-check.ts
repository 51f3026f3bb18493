/**
 * Validates a transaction on the node that receives it, before it enters the log. The check for duplicate writes here
 * is stricter than the state machine's check. It covers all branches and whole ranges, while the state machine sees
 * only the keys that actually change.
 */
import type {
  Bytes,
  KeyRange,
  ReadStep,
  ReadTxn,
  TxnOperation,
  TxnStep,
} from '../../kv/contract/operation-and-query-types.ts';
import { declaredKeyAccessesOf, rangeOf } from '../../ops/touched-keys.ts';
import { isRead } from '../../ops/index.ts';
import type { ErrorCode } from '../errors.ts';

/**
 * Maximum number of steps in a transaction, including nested steps. The same limit applies separately to its
 * comparisons. Only the longer of two branches counts, and each key of a `get` counts as one step.
 */
export const MAX_TXN_OPERATIONS = 128;
/**
 * Maximum nesting depth of transactions. A response nests as deeply as its transaction, and must stay within the depth
 * limit of a MessagePack frame.
 */
export const MAX_TXN_DEPTH = 4;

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

/** Returns why the transaction is refused, or null if it is valid. */
export function checkTxn(txn: TxnOperation, maxOperations: number = MAX_TXN_OPERATIONS): TxnRejection | null {
  const tooLarge = checkTxnSize(txn, maxOperations);
  if (tooLarge !== null) return tooLarge;
  const duplicateAt = collectTxnWriteSet(txn, '').duplicateAt;
  if (duplicateAt === null) return null;
  return { code: 'DUPLICATE_KEY', message: `${duplicateAt} writes a key that an earlier operation writes` };
}

/**
 * Checks only a transaction's size: its nesting depth, and its numbers of steps and comparisons. These limits also
 * apply to read-only transactions.
 */
export function checkTxnSize(
  txn: TxnOperation,
  maxOperations: number = MAX_TXN_OPERATIONS,
): TxnRejection | null {
  const size = measureTxn(txn);
  if (size.depth > MAX_TXN_DEPTH) {
    const message = `transactions nested ${size.depth} deep; the limit is ${MAX_TXN_DEPTH}`;
    return { code: 'TOO_MANY_OPERATIONS', message };
  }
  if (size.steps > maxOperations || size.compares > maxOperations) {
    const message = `${size.steps} operations and ${size.compares} compares; the limit for each is ${maxOperations}`;
    return { code: 'TOO_MANY_OPERATIONS', message };
  }
  return null;
}

interface TxnSize {
  readonly steps: number;
  readonly compares: number;
  readonly depth: number;
}

function measureTxn(txn: TxnOperation): TxnSize {
  const [one, other] = [sizeOfSteps(txn.do), sizeOfSteps(txn.otherwise)];
  return {
    steps: Math.max(one.steps, other.steps),
    compares: txn.when.length + Math.max(one.compares, other.compares),
    depth: 1 + Math.max(one.depth, other.depth),
  };
}

function sizeOfSteps(list: readonly TxnStep[]): TxnSize {
  let [steps, compares, depth] = [0, 0, 0];
  for (const step of list) {
    steps += stepCountOf(step);
    if (step.type !== 'txn') continue;
    const nested = measureTxn(step);
    steps += nested.steps;
    compares += nested.compares;
    depth = Math.max(depth, nested.depth);
  }
  return { steps, compares, depth };
}

function stepCountOf(step: TxnStep): number {
  const read = step.type === 'historical' ? step.read : step;
  return read.type === 'get' ? Math.max(1, read.keys.length) : 1;
}

/** All keys and ranges that a transaction may write, in any of its branches. */
interface TxnWriteSet {
  readonly keys: readonly string[];
  readonly ranges: readonly Latin1Range[];
  /** The path, such as `do[1]`, of the first step that may write a key a second time; null if there is no such step. */
  readonly duplicateAt: string | null;
}

/**
 * Collects the keys and ranges that a transaction may write, and detects duplicate writes. As in etcd, the two branches
 * may write the same key, but two steps of one branch may not.
 */
function collectTxnWriteSet(txn: TxnOperation, path: string): TxnWriteSet {
  const branches = [writesOfSteps(txn.do, `${path}do`), writesOfSteps(txn.otherwise, `${path}otherwise`)];
  return {
    keys: branches.flatMap(({ keys }) => keys),
    ranges: branches.flatMap(({ ranges }) => ranges),
    duplicateAt: branches.find((branch) => branch.duplicateAt !== null)?.duplicateAt ?? null,
  };
}

function writesOfSteps(steps: readonly TxnStep[], path: string): TxnWriteSet {
  const keys = new Set<string>();
  const ranges: Latin1Range[] = [];
  let duplicateAt: string | null = null;
  for (const [number, step] of steps.entries()) {
    const at = `${path}[${number}]`;
    const writes = writesOfStep(step, at);
    const isDuplicate =
      writes.keys.some((key) => keys.has(key) || ranges.some((range) => isInRange(key, range))) ||
      writes.ranges.some((range) => [...keys].some((key) => isInRange(key, range)));
    duplicateAt ??= writes.duplicateAt ?? (isDuplicate ? at : null);
    for (const key of writes.keys) keys.add(key);
    ranges.push(...writes.ranges);
  }
  return { keys: [...keys], ranges, duplicateAt };
}

function writesOfStep(step: TxnStep, at: string): TxnWriteSet {
  if (step.type === 'txn') return collectTxnWriteSet(step, `${at}.`);
  const keys: string[] = [];
  const ranges: Latin1Range[] = [];
  for (const access of isRead(step) ? [] : declaredKeyAccessesOf(step)) {
    if (access.does === 'write') keys.push(toLatin1(access.key) + (access.isPrefix ? UNKNOWN_SUFFIX : ''));
    if (access.does === 'delete') ranges.push(toLatin1Range(rangeOf(access)));
  }
  return { keys, ranges, duplicateAt: null };
}

/**
 * A put with the `sequential` flag appends its revision to its key, but that revision is unknown until the put is
 * applied. The check for duplicate writes appends this character instead. It is not a byte value, so the result differs
 * from every ordinary key, but still falls within a range delete of the put's prefix. The state machine checks the real
 * key later.
 */
const UNKNOWN_SUFFIX = '\u0100';

interface Latin1Range {
  readonly start: string;
  readonly end: string | null;
}

function toLatin1Range({ start, end }: KeyRange): Latin1Range {
  const first = toLatin1(start);
  if (end === null) return { start: first, end: `${first}\0` };
  return { start: first, end: end.length === 0 ? null : toLatin1(end) };
}

function isInRange(key: string, { start, end }: Latin1Range): boolean {
  return key >= start && (end === null || key < end);
}

/**
 * Converts a key to a string with one character per byte, so that keys compare by value and in byte order. All bytes
 * are passed to one call of `String.fromCharCode`, which is twenty times as fast as a loop. That call needs eight bytes
 * of memory per argument, so long keys use Node's `Buffer` instead if it is available.
 */
export function toLatin1(key: Bytes): string {
  if (key.length > 256 && typeof Buffer !== 'undefined') return Buffer.from(key).toString('latin1');
  return Reflect.apply(String.fromCharCode, null, key);
}
