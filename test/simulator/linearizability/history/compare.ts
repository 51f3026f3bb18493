/**
 * Compares what a client sent and received with the log and with the reference model. The comparisons walk
 * over the fields, so they need no case for each operation.
 */
import type {
  Operation,
  OperationResponse,
  Query,
  QueryResult,
} from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isBytes } from '../../../../src/wire/bytes/is-bytes.ts';
import { withClientDeadlines } from '../../model/clocks.ts';
import { UNKNOWN } from '../../model/operation-model.ts';
import { firstScanPage, read } from '../../model/reads.ts';
import type { ModelState } from '../../model/state.ts';
import { bytesToText, recordsInRange } from '../../model/state.ts';
import { NOT_RECORDED } from './history.ts';

type PlainObject = Readonly<Record<string, unknown>>;

/**
 * Is called if a client received the number `received` for a field that is `UNKNOWN` in the model's `owner`.
 */
export type OnUnknownFieldLearned = (owner: PlainObject, name: string, received: number) => void;

/** The numbers that a history may leave `NOT_RECORDED`. */
const OPTIONAL = new Set(['revision', 'createRevision', 'modRevision', 'version', 'ttlMs']);

export function sameOperation(a: Operation, b: Operation): boolean {
  return equal(a, b);
}

/** Compares plain data. A field that is undefined equals a missing one. */
function equal(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (isBytes(a)) return isBytes(b) && sameBytes(a, b);
  if (!isObject(a) || !isObject(b)) return false;
  if (Array.isArray(a)) return a.length === b['length'] && a.every((item, at) => equal(item, b[at]));
  for (const name in a) if (!equal(a[name], b[name])) return false;
  for (const name in b) if (a[name] === undefined && b[name] !== undefined) return false;
  return true;
}

/** Returns a text that identifies the operation's content, for use as a map key. */
export function operationKey(operation: Operation): string {
  return canonicalText(operation);
}

function canonicalText(value: unknown): string {
  if (isBytes(value)) return `${value.length}:${bytesToText(value)}`;
  if (Array.isArray(value)) return `[${value.map(canonicalText).join(',')}]`;
  if (!isObject(value)) return String(value);
  // The history and the log may have the fields of equal operations in different orders.
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names
    .toSorted()
    .map((name) => `${name}=${canonicalText(value[name])}`)
    .join(',')}}`;
}

/** Whether the client received (`received`) what the model computed. */
export function responsesMatch(
  expected: OperationResponse | QueryResult,
  received: OperationResponse | QueryResult,
  learn?: OnUnknownFieldLearned,
): boolean {
  return fieldsMatch(expected, received, learn);
}

function fieldsMatch(
  expected: unknown,
  received: unknown,
  learn: OnUnknownFieldLearned | undefined,
): boolean {
  if (expected === received) return true;
  if (expected === UNKNOWN) return typeof received === 'number' && received > 0;
  if (isBytes(expected)) return isBytes(received) && sameBytes(expected, received);
  if (!isObject(expected) || !isObject(received)) return false;
  if (Array.isArray(expected)) {
    return (
      expected.length === received['length'] &&
      expected.every((item, at) => fieldsMatch(item, received[at], learn))
    );
  }
  if (expected === ANY_HISTORICAL_RESULT) return received['type'] === 'historical';
  for (const name in expected) {
    const own = expected[name];
    const other = received[name];
    if (own === other) continue;
    if (other === NOT_RECORDED && OPTIONAL.has(name) && !('code' in expected)) continue;
    // `resume` is the key after which the next page starts. The keys may differ, because a node may choose a
    // key that does not exist at the revision that was read.
    if (name === 'resume' && own !== null && isBytes(other)) continue;
    if (!fieldsMatch(own, other, learn)) return false;
    if (own === UNKNOWN && typeof other === 'number') learn?.(expected, name, other);
  }
  return true;
}

/** Returns the response to a transaction as a query returns it: a failure then has no revision. */
export function asQueryResult(response: OperationResponse): OperationResponse | QueryResult {
  return response.type === 'failure' ? { type: 'failure', failure: response.failure } : response;
}

/** A result that agrees with every result of a read of an earlier revision. */
export const ANY_HISTORICAL_RESULT = {
  type: 'historical',
  result: { type: 'get', records: [] },
  resume: null,
} as const;

/**
 * Whether the result of a read fits the records of the revision that it read. A node may end a page early at
 * its own size limit, but the page must then set `more` and contain at least one record.
 */
export function readMatches(
  { records, clocks }: Pick<ModelState, 'records' | 'clocks'>,
  query: Exclude<Query, { readonly type: 'txn' }>,
  received: QueryResult,
  learn?: OnUnknownFieldLearned,
): boolean {
  if (query.type !== 'historical') {
    const maxRecords = received.type === 'scan' ? received.count : 0;
    return responsesMatch(
      withClientDeadlines(clocks, read(records, query, { maxRecords, maxBytes: Infinity })),
      received,
      learn,
    );
  }
  if (received.type !== 'historical') return false;
  const { read: inner } = query;
  if (inner.type === 'get') {
    return (
      received.resume === null &&
      responsesMatch(withClientDeadlines(clocks, read(records, inner)), received.result)
    );
  }
  // A page of an earlier revision contains exactly the records up to the key `resume`, where the next page
  // starts, or all records if `resume` is null. The page may be empty.
  const last = received.resume === null ? null : bytesToText(received.resume);
  const found = recordsInRange(records, inner.range).filter(({ key }) => {
    return last === null || (inner.reverse ? bytesToText(key) >= last : bytesToText(key) <= last);
  });
  const page = firstScanPage(withClientDeadlines(clocks, found), inner, {
    maxRecords: Infinity,
    maxBytes: Infinity,
  });
  return !page.more && responsesMatch({ ...page, more: last !== null }, received.result);
}

function isObject(value: unknown): value is PlainObject {
  return typeof value === 'object' && value !== null;
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at += 1) {
    if (a[at] !== b[at]) return false;
  }
  return true;
}
