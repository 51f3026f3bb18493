/** Checks each answered read: its data must match the replayed log, and its level and revision must be as requested. */
import type { Query, QueryResult, Revision } from '../../../kv/contract/operation.ts';
import { isLinearizable } from '../../../wire/messages/read-level.ts';
import { step } from '../../model/operations.ts';
import { DEFAULT_CONTEXT } from '../../model/row.ts';
import type { State } from '../../model/state.ts';
import { agreeOnRead, agreeOnReply, asQueryResult } from '../history/agreement.ts';
import { MalformedHistory } from '../history/assumptions.ts';
import { describeOperation } from '../history/describe.ts';
import { UNSTATED } from '../history/history.ts';
import type { Answer, History, ReadOperation } from '../history/history.ts';
import { notModelled } from '../history/not-modelled.ts';
import { lowerBoundOf } from './lower-bound.ts';
import type { Slot } from './slot.ts';
import type { Findings } from './violation.ts';

export interface AnsweredRead {
  readonly read: ReadOperation;
  readonly answer: Answer;
  /**
   * The revision of the returned data: the node's current revision, or the earlier revision that the read asked for.
   * null if the read failed. A read-only transaction always has the node's current revision, even if it failed.
   */
  readonly shown: Revision | null;
}

export function answeredReads(history: History): AnsweredRead[] {
  const reads: AnsweredRead[] = [];
  for (const read of history) {
    if (read.type !== 'read' || read.outcome.type !== 'ok') continue;
    const answer = read.outcome.output;
    if (answer.revision === UNSTATED) {
      throw new MalformedHistory(`the replay needs the revision of every answer: ${describeOperation(read)}`);
    }
    reads.push({ read, answer, shown: shownRevision(read, answer) });
  }
  return reads;
}

function shownRevision({ query }: ReadOperation, { result, revision }: Answer): Revision | null {
  // A failed read shows no state, so it has no revision to check. A transaction is checked even if it failed, because
  // its failure depends on the state at `revision`.
  if (query.type === 'txn') return revision;
  if (result.type === 'failure') return null;
  if (query.type !== 'past') return revision;
  return query.filter === undefined ? query.revision : notModelled('a filter of revisions');
}

/**
 * Reports a violation if the read's result differs from the replayed state. The caller must have advanced `state` to
 * the revision that was read (`shown`).
 */
export function compareRead(state: State, { read, answer, shown }: AnsweredRead, findings: Findings): void {
  if (shown === state.revision && agreeOnQuery(state, read.query, answer.result)) return;
  const message = `at revision ${shown} the log has something else: ${describeOperation(read)}`;
  findings.add('read as replayed', message, [read.callId]);
}

function agreeOnQuery(state: State, query: Query, told: QueryResult): boolean {
  if (query.type !== 'txn') return agreeOnRead(state.records, query, told);
  // The checker has to trust the compact revision in a COMPACTED error: a compaction creates no revision, so the log
  // does not show whether it ran before or after the read. floors.ts checks that some compaction really set this value.
  const cause = told.type === 'failure' && told.failure.code === 'TXN_FAILED' ? told.failure.cause : null;
  const compactRevision = cause?.code === 'COMPACTED' ? cause.floor : state.compactRevision;
  return agreeOnReply(asQueryResult(step({ ...state, compactRevision }, query, DEFAULT_CONTEXT).reply), told);
}

export function checkContract({ read, answer }: AnsweredRead, findings: Findings): void {
  const own = (): string => describeOperation(read);
  if (isLinearizable(read.level) && !isLinearizable(answer.level)) {
    findings.add('read contract', `answered at a weaker level than requested: ${own()}`, [read.callId]);
  }
  if (answer.revision < read.minRevision) {
    findings.add('read contract', `older than the minimum revision ${read.minRevision}: ${own()}`, [
      read.callId,
    ]);
  }
}

/**
 * Checks that no read, at any consistency level, returns data from the future. Every write that the read reflects must
 * have been called before the read returned. `last` is the last revision of the log.
 */
export function checkFuture(
  reads: readonly AnsweredRead[],
  slots: readonly Slot[],
  last: Revision,
  findings: Findings,
): void {
  const changes = slots.filter((slot) => slot.changed);
  const revisions = Float64Array.from(changes, ({ reply }) => reply.revision);
  const latestCalls = new Float64Array(changes.length);
  let latest = -Infinity;
  for (const [at, { owner }] of changes.entries()) {
    latest = Math.max(latest, owner?.callMs ?? -Infinity);
    latestCalls[at] = latest;
  }
  for (const { read, answer, shown } of reads) {
    const { revision } = answer;
    const callMs = latestCalls[lowerBoundOf(revisions, revision + 1) - 1] ?? -Infinity;
    if (revision <= last && (shown ?? 0) <= revision && callMs <= read.returnMs) continue;
    const message = `revision ${Math.max(revision, shown ?? 0)} did not exist yet: ${describeOperation(read)}`;
    findings.add('no read of a later revision', message, [read.callId]);
  }
}
