/** Builds queries for reads at an earlier revision, and unpacks the answers to reads. */
import type {
  Bytes,
  GetQuery,
  KvRecord,
  Query,
  RevisionFilter,
  ScanQuery,
} from '../../wire/messages/client-protocol.ts';
import type { Answer } from '../engine/state/request.ts';
import { answerOf, foreign } from './replies.ts';

/** Wraps a read so that it runs at `revision`, with an optional filter. A null revision reads the current state. */
export function asOf(revision: number | null, read: GetQuery | ScanQuery, filter?: RevisionFilter): Query {
  if (revision === null && filter === undefined) return read;
  return { type: 'past', revision: revision ?? PRESENT, read, filter };
}

const PRESENT = 0;

/** Extracts the records from the answer to a get, in the order of the requested keys; null for a missing key. */
export function recordsOf(answer: Answer): readonly (KvRecord | null)[] {
  if (answer.type === 'answer' && answer.result.type === 'get') return answer.result.records;
  const { result } = answerOf('past', answer).result;
  if (result.type !== 'get') throw foreign('get');
  return result.records;
}

/** A page of a scan. */
export interface Page {
  readonly records: readonly KvRecord[];
  /** Number of keys found. It equals `records.length`, except in a query that only counts. */
  readonly count: number;
  /** The key at which this page ends, so the next page continues past it; null on the last page. */
  readonly resume: Bytes | null;
  /** The revision at which the page was read. */
  readonly revision: number;
}

/** Extracts the page from the answer to a scan. `revision` is the requested revision; null for the current state. */
export function pageOf(answer: Answer, revision: number | null): Page {
  if (answer.type === 'answer' && answer.result.type === 'scan') {
    const { records, count, more } = answer.result;
    const resume = more ? (records.at(-1)?.key ?? null) : null;
    return { records, count, resume, revision: answer.revision };
  }
  const { result: past, revision: present } = answerOf('past', answer);
  const { result, resume } = past;
  if (result.type !== 'scan') throw foreign('scan');
  return { records: result.records, count: result.count, resume, revision: revision ?? present };
}
