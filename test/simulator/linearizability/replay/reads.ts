/**
 * Checks each answered read: its data must match the replayed log, and its level and revision must be as
 * requested.
 */
import type { Query, QueryResult, Revision } from '../../../../src/kv/contract/operation-and-query-types.ts';
import { isLinearizable } from '../../../../src/wire/messages/read-level.ts';
import { DEFAULT_CONTEXT } from '../../model/operation-model.ts';
import { step } from '../../model/operations.ts';
import type { ModelClocks, ModelState } from '../../model/state.ts';
import { asQueryResult, readMatches, responsesMatch } from '../history/compare.ts';
import { describeOperation } from '../history/describe.ts';
import type { History, RecordedReadOperation, RecordedReadResponse } from '../history/history.ts';
import { NOT_RECORDED } from '../history/history.ts';
import { throwNotModeled } from '../history/not-modeled.ts';
import { MalformedHistory } from '../history/validate.ts';
import { lowerBoundOf } from './lower-bound.ts';
import type { ReplayedRequest } from './replayed-request.ts';
import type { ViolationCollector } from './violation.ts';

export interface CompletedRead {
  readonly read: RecordedReadOperation;
  readonly response: RecordedReadResponse;
  /**
   * The revision of the returned data: the node's current revision, or the earlier revision that the read
   * asked for. null if the read failed. A read-only transaction always has the node's current revision, even
   * if it failed.
   */
  readonly dataRevision: Revision | null;
}

export function completedReads(history: History): CompletedRead[] {
  const reads: CompletedRead[] = [];
  for (const read of history) {
    if (read.type !== 'read' || read.outcome.type !== 'ok') continue;
    const response = read.outcome.output;
    if (response.revision === NOT_RECORDED) {
      throw new MalformedHistory(
        `the replay needs the revision of every response: ${describeOperation(read)}`,
      );
    }
    reads.push({ read, response, dataRevision: dataRevisionOf(read, response) });
  }
  return reads;
}

function dataRevisionOf(
  { query }: RecordedReadOperation,
  { result, revision }: RecordedReadResponse,
): Revision | null {
  // A failed read shows no state, so it has no revision to check. A transaction is checked even if it failed,
  // because its failure depends on the state at `revision`.
  if (query.type === 'txn') return revision;
  if (result.type === 'failure') return null;
  if (query.type !== 'historical') return revision;
  return query.filter === undefined ? query.revision : throwNotModeled('a filter of revisions');
}

/**
 * Reports a violation if the read's result differs from the replayed state. The caller must have advanced
 * `state` to the revision that was read. `possibleClocks` are all that the node can have had when it responded.
 */
export function compareRead(
  state: ModelState,
  possibleClocks: readonly ModelClocks[],
  { read, response, dataRevision }: CompletedRead,
  findings: ViolationCollector,
): void {
  const matches = (clocks: ModelClocks): boolean =>
    queryMatches({ ...state, clocks }, read.query, response.result);
  if (dataRevision === state.revision && possibleClocks.some(matches)) return;
  const message = `at revision ${dataRevision} the log gives a different result: ${describeOperation(read)}`;
  findings.add('read as replayed', message, [read.callId]);
}

function queryMatches(state: ModelState, query: Query, received: QueryResult): boolean {
  if (query.type !== 'txn') return readMatches(state, query, received);
  // The checker has to trust the compact revision in a COMPACTED error: a compaction creates no revision, so
  // the log does not show whether it ran before or after the read. compact-revisions.ts checks that some
  // compaction really set this value.
  const cause =
    received.type === 'failure' && received.failure.code === 'TXN_FAILED' ? received.failure.cause : null;
  const compactRevision = cause?.code === 'COMPACTED' ? cause.compactRevision : state.compactRevision;
  return responsesMatch(
    asQueryResult(step({ ...state, compactRevision }, query, DEFAULT_CONTEXT).response),
    received,
  );
}

export function checkReadLevel({ read, response }: CompletedRead, findings: ViolationCollector): void {
  const own = (): string => describeOperation(read);
  if (isLinearizable(read.level) && !isLinearizable(response.level)) {
    findings.add('read contract', `served at a weaker level than requested: ${own()}`, [read.callId]);
  }
  if (response.revision < read.minRevision) {
    findings.add('read contract', `older than the minimum revision ${read.minRevision}: ${own()}`, [
      read.callId,
    ]);
  }
}

/**
 * Checks that no read, at any consistency level, returns data from the future. Every write that the read
 * reflects must have been called before the read returned. `last` is the last revision of the log.
 */
export function checkNoFutureReads(
  reads: readonly CompletedRead[],
  slots: readonly ReplayedRequest[],
  last: Revision,
  findings: ViolationCollector,
): void {
  const changes = slots.filter((slot) => slot.changed);
  const revisions = Float64Array.from(changes, ({ response }) => response.revision);
  const latestCalls = new Float64Array(changes.length);
  let latest = -Infinity;
  for (const [at, { owner }] of changes.entries()) {
    latest = Math.max(latest, owner?.callMs ?? -Infinity);
    latestCalls[at] = latest;
  }
  for (const { read, response, dataRevision } of reads) {
    const { revision } = response;
    const callMs = latestCalls[lowerBoundOf(revisions, revision + 1) - 1] ?? -Infinity;
    if (revision <= last && (dataRevision ?? 0) <= revision && callMs <= read.returnMs) continue;
    const message = `revision ${Math.max(revision, dataRevision ?? 0)} did not exist yet: ${describeOperation(read)}`;
    findings.add('no read of a later revision', message, [read.callId]);
  }
}
