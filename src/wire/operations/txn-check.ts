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
} from '../../kv/contract/operation.ts';
import { accessesOf, rangeOf } from '../../ops/access.ts';
import { isRead } from '../../ops/index.ts';
import type { ErrorCode } from '../errors.ts';

/**
 * Maximum number of steps in a transaction, including nested steps. The same limit applies separately to its
 * comparisons. Only the longer of two branches counts, and each key of a `get` counts as one step.
 */
export const TXN_OPERATIONS_MAX = 128;
/**
 * Maximum nesting depth of transactions. A reply nests as deeply as its transaction, and must stay within the depth
 * limit of a MessagePack frame.
 */
export const TXN_DEPTH_MAX = 4;

export interface TxnFlaw {
  readonly code: ErrorCode;
  readonly message: string;
}

/** Whether no branch of the transaction writes. Such a transaction is a query and needs no log entry. */
export function isReadOnly(txn: TxnOperation): txn is ReadTxn {
  return [...txn.do, ...txn.otherwise].every(readsOnly);
}

function readsOnly(step: TxnStep): step is ReadStep {
  if (step.type === 'txn') return isReadOnly(step);
  return isRead(step);
}

/** Returns why the transaction is refused, or null if it is valid. */
export function checkTxn(txn: TxnOperation, operationsMax: number = TXN_OPERATIONS_MAX): TxnFlaw | null {
  const tooLarge = checkTxnSize(txn, operationsMax);
  if (tooLarge !== null) return tooLarge;
  const again = writesOf(txn, '').again;
  if (again === null) return null;
  return { code: 'DUPLICATE_KEY', message: `${again} writes a key that an earlier operation writes` };
}

/**
 * Checks only a transaction's size: its nesting depth, and its numbers of steps and comparisons. These limits also
 * apply to read-only transactions.
 */
export function checkTxnSize(txn: TxnOperation, operationsMax: number = TXN_OPERATIONS_MAX): TxnFlaw | null {
  const size = sizeOf(txn);
  if (size.depth > TXN_DEPTH_MAX) {
    const message = `transactions nested ${size.depth} deep; the most is ${TXN_DEPTH_MAX}`;
    return { code: 'TOO_MANY_OPERATIONS', message };
  }
  if (size.steps > operationsMax || size.compares > operationsMax) {
    const message = `${size.steps} operations and ${size.compares} compares; the most of each is ${operationsMax}`;
    return { code: 'TOO_MANY_OPERATIONS', message };
  }
  return null;
}

interface Size {
  readonly steps: number;
  readonly compares: number;
  readonly depth: number;
}

function sizeOf(txn: TxnOperation): Size {
  const [one, other] = [sizeOfSteps(txn.do), sizeOfSteps(txn.otherwise)];
  return {
    steps: Math.max(one.steps, other.steps),
    compares: txn.when.length + Math.max(one.compares, other.compares),
    depth: 1 + Math.max(one.depth, other.depth),
  };
}

function sizeOfSteps(list: readonly TxnStep[]): Size {
  let [steps, compares, depth] = [0, 0, 0];
  for (const step of list) {
    steps += stepsIn(step);
    if (step.type !== 'txn') continue;
    const nested = sizeOf(step);
    steps += nested.steps;
    compares += nested.compares;
    depth = Math.max(depth, nested.depth);
  }
  return { steps, compares, depth };
}

function stepsIn(step: TxnStep): number {
  const read = step.type === 'past' ? step.read : step;
  return read.type === 'get' ? Math.max(1, read.keys.length) : 1;
}

/** All keys and ranges that a transaction may write, in any of its branches. */
interface Writes {
  readonly keys: readonly string[];
  readonly ranges: readonly TextRange[];
  /** The path, such as `do[1]`, of the first step that may write a key a second time; null if there is no such step. */
  readonly again: string | null;
}

/**
 * Collects the keys and ranges that a transaction may write, and detects duplicate writes. As in etcd, the two branches
 * may write the same key, but two steps of one branch may not.
 */
function writesOf(txn: TxnOperation, place: string): Writes {
  const branches = [writesOfSteps(txn.do, `${place}do`), writesOfSteps(txn.otherwise, `${place}otherwise`)];
  return {
    keys: branches.flatMap(({ keys }) => keys),
    ranges: branches.flatMap(({ ranges }) => ranges),
    again: branches.find((branch) => branch.again !== null)?.again ?? null,
  };
}

function writesOfSteps(steps: readonly TxnStep[], place: string): Writes {
  const keys = new Set<string>();
  const ranges: TextRange[] = [];
  let again: string | null = null;
  for (const [number, step] of steps.entries()) {
    const at = `${place}[${number}]`;
    const writes = writesOfStep(step, at);
    const isAgain =
      writes.keys.some((key) => keys.has(key) || ranges.some((range) => isIn(key, range))) ||
      writes.ranges.some((range) => [...keys].some((key) => isIn(key, range)));
    again ??= writes.again ?? (isAgain ? at : null);
    for (const key of writes.keys) keys.add(key);
    ranges.push(...writes.ranges);
  }
  return { keys: [...keys], ranges, again };
}

function writesOfStep(step: TxnStep, at: string): Writes {
  if (step.type === 'txn') return writesOf(step, `${at}.`);
  const keys: string[] = [];
  const ranges: TextRange[] = [];
  for (const access of isRead(step) ? [] : accessesOf(step)) {
    if (access.does === 'write') keys.push(textOf(access.key) + (access.isPrefix ? SOME_TICKET : ''));
    if (access.does === 'delete') ranges.push(textRange(rangeOf(access)));
  }
  return { keys, ranges, again: null };
}

/**
 * A put with the `ticket` flag appends its revision to its key, but that revision is unknown until the put is applied.
 * The check for duplicate writes appends this character instead. It is not a byte value, so the result differs from
 * every ordinary key, but still falls within a range delete of the put's prefix. The state machine checks the real key
 * later.
 */
const SOME_TICKET = '\u0100';

interface TextRange {
  readonly start: string;
  readonly end: string | null;
}

function textRange({ start, end }: KeyRange): TextRange {
  const first = textOf(start);
  if (end === null) return { start: first, end: `${first}\0` };
  return { start: first, end: end.length === 0 ? null : textOf(end) };
}

function isIn(key: string, { start, end }: TextRange): boolean {
  return key >= start && (end === null || key < end);
}

/**
 * Converts a key to a string with one character per byte, so that keys compare by value and in byte order. All bytes
 * are passed to one call of `String.fromCharCode`, which is twenty times as fast as a loop. That call needs eight bytes
 * of memory per argument, so long keys use Node's `Buffer` instead if it is available.
 */
export function textOf(key: Bytes): string {
  if (key.length > 256 && typeof Buffer !== 'undefined') return Buffer.from(key).toString('latin1');
  return Reflect.apply(String.fromCharCode, null, key);
}
