/**
 * Compares what a client sent and received with the log and with the reference model. The comparisons walk over the
 * fields, so they need no case for each operation.
 */
import type { Operation, Query, QueryResult, Reply } from '../../../kv/contract/operation.ts';
import { pageOf, read } from '../../model/reads.ts';
import { UNKNOWN } from '../../model/row.ts';
import { bytesText, list } from '../../model/state.ts';
import type { Records } from '../../model/state.ts';
import { UNSTATED } from './history.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Is called if a client received the number `told` for a field that is `UNKNOWN` in the model's `owner`. */
export type Learn = (owner: Fields, name: string, told: number) => void;

/** The numbers that a history may leave `UNSTATED`. */
const OPTIONAL = new Set(['revision', 'createRevision', 'modRevision', 'version', 'ttlMs']);

export function sameOperation(a: Operation, b: Operation): boolean {
  return equal(a, b);
}

/** Compares plain data. A field that is undefined equals a missing one. */
function equal(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (a instanceof Uint8Array) return b instanceof Uint8Array && sameBytes(a, b);
  if (!hasFields(a) || !hasFields(b)) return false;
  if (Array.isArray(a)) return a.length === b['length'] && a.every((item, at) => equal(item, b[at]));
  for (const name in a) if (!equal(a[name], b[name])) return false;
  for (const name in b) if (a[name] === undefined && b[name] !== undefined) return false;
  return true;
}

/** Returns a text that identifies the operation's content, for use as a map key. */
export function operationName(operation: Operation): string {
  return textOf(operation);
}

function textOf(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.length}:${bytesText(value)}`;
  if (Array.isArray(value)) return `[${value.map(textOf).join(',')}]`;
  if (!hasFields(value)) return String(value);
  // The history and the log may have the fields of equal operations in different orders.
  const names = Object.keys(value).filter((name) => value[name] !== undefined);
  return `{${names
    .toSorted()
    .map((name) => `${name}=${textOf(value[name])}`)
    .join(',')}}`;
}

/** Whether the client received (`told`) what the model computed. */
export function agreeOnReply(
  expected: Reply | QueryResult,
  told: Reply | QueryResult,
  learn?: Learn,
): boolean {
  return agreeOnFields(expected, told, learn);
}

function agreeOnFields(expected: unknown, told: unknown, learn: Learn | undefined): boolean {
  if (expected === told) return true;
  if (expected === UNKNOWN) return typeof told === 'number' && told > 0;
  if (expected instanceof Uint8Array) return told instanceof Uint8Array && sameBytes(expected, told);
  if (!hasFields(expected) || !hasFields(told)) return false;
  if (Array.isArray(expected)) {
    return (
      expected.length === told['length'] && expected.every((item, at) => agreeOnFields(item, told[at], learn))
    );
  }
  if (expected === ANY_PAST) return told['type'] === 'past';
  for (const name in expected) {
    const [own, other] = [expected[name], told[name]];
    if (own === other) continue;
    if (other === UNSTATED && OPTIONAL.has(name) && !('code' in expected)) continue;
    // `resume` is the key after which the next page starts. The keys may differ, because a node may choose a key that
    // does not exist at the revision that was read.
    if (name === 'resume' && own !== null && other instanceof Uint8Array) continue;
    if (!agreeOnFields(own, other, learn)) return false;
    if (own === UNKNOWN && typeof other === 'number') learn?.(expected, name, other);
  }
  return true;
}

/** Returns the response to a transaction as a query returns it: a failure then has no revision. */
export function asQueryResult(reply: Reply): Reply | QueryResult {
  return reply.type === 'failure' ? { type: 'failure', failure: reply.failure } : reply;
}

/** A result that agrees with every result of a read of an earlier revision. */
export const ANY_PAST = { type: 'past', result: { type: 'get', records: [] }, resume: null } as const;

/**
 * Whether the result of a read fits the records of the revision that it read. A node may end a page early at its own
 * size limit, but the page must then set `more` and contain at least one record.
 */
export function agreeOnRead(
  records: Records,
  query: Exclude<Query, { readonly type: 'txn' }>,
  told: QueryResult,
  learn?: Learn,
): boolean {
  if (query.type !== 'past') {
    const maxRecords = told.type === 'scan' ? told.count : 0;
    return agreeOnReply(read(records, query, { maxRecords, maxBytes: Infinity }), told, learn);
  }
  if (told.type !== 'past') return false;
  const { read: inner } = query;
  if (inner.type === 'get') return told.resume === null && agreeOnReply(read(records, inner), told.result);
  // A page of an earlier revision contains exactly the records up to the key `resume`, where the next page starts, or
  // all records if `resume` is null. The page may be empty.
  const last = told.resume === null ? null : bytesText(told.resume);
  const found = list(records, inner.range).filter(({ key }) => {
    return last === null || (inner.reverse ? bytesText(key) >= last : bytesText(key) <= last);
  });
  const page = pageOf(found, inner, { maxRecords: Infinity, maxBytes: Infinity });
  return !page.more && agreeOnReply({ ...page, more: last !== null }, told.result);
}

function hasFields(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null;
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false;
  for (let at = 0; at < a.length; at += 1) {
    if (a[at] !== b[at]) return false;
  }
  return true;
}
