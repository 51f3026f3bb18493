/** Sends the results or errors of reads to clients. */
import { invariant } from '../../../base/assert.ts';
import type { AnyQueryResult } from '../../../kv/contract/operation-and-query-types.ts';
import { MAX_PAGE_DISK_WAIT_US } from '../../../kv/cost/meter.ts';
import type { Resumable } from '../../../kv/entry/partially-applied-entry.ts';
import type { StateMachine } from '../../../kv/state-machine.ts';
import type { Raft } from '../../../raft/raft.ts';
import { QuorateError } from '../../../wire/errors.ts';
import type { NodeLoopOptions } from '../../contract/loop-types.ts';
import type { ReadResponses } from '../reads/state-reads.ts';
import type { ClientRequests } from './client-requests.ts';

/**
 * The result of a read that has already failed. The client never gets it, because a request gets one
 * response.
 */
const NOT_SENT: AnyQueryResult = { type: 'get', records: [] };

export function createReadResponses(
  requests: () => ClientRequests,
  machine: StateMachine,
  raft: Pick<Raft, 'clusterTimeMs'>,
  { limits, tap }: Pick<NodeLoopOptions, 'limits' | 'tap'>,
): ReadResponses {
  const pageLimits = { ...limits, maxPageDiskWaitUs: MAX_PAGE_DISK_WAIT_US };
  return {
    execute: (request, level, ageMs) => {
      const fail = (error: unknown): AnyQueryResult => {
        // A QuorateError is a failure of the disk, which must stop the node (see `toLoopError`).
        if (QuorateError.is(error)) throw error;
        requests().failReadWithBug(request, error);
        return NOT_SENT;
      };
      requests().failReadIfForbidden(request);
      if (request.settled) return NOT_SENT;
      const { access } = machine;
      // A query changes nothing, so an exception in it leaves the state intact and fails only this read. That
      // would not hold during a partly applied entry, because the query would first apply the rest of it.
      invariant(!machine.isUnfinished, 'a read must not run during a partly applied entry');
      let work: Resumable<AnyQueryResult>;
      try {
        work = machine.queryInSteps(request.query, pageLimits, raft.clusterTimeMs, request);
      } catch (error) {
        return fail(error);
      }
      // A long read may be queued before it starts. If the access rules have changed meanwhile, check it
      // again.
      const start = (): boolean => {
        if (machine.access !== access) requests().failReadIfForbidden(request);
        if (request.settled) return false;
        tap?.read(level, ageMs);
        return true;
      };
      if ('next' in work) return runLongRead(work, start, fail);
      tap?.read(level, ageMs);
      return work;
    },
    respond: (...response) => requests().respondToRead(...response),
    rejectTooStale: (request, ageMs) => {
      const age = ageMs === null ? 'of unknown age' : `up to ${ageMs} ms old`;
      const message = `this node's state is ${age}, and no leader confirmed it in time`;
      const details = ageMs === null ? {} : { ageMs };
      requests().fail(request, 'TOO_STALE', message, 'not-applied', details);
    },
  };
}

function* runLongRead(
  work: Generator<unknown, AnyQueryResult>,
  start: () => boolean,
  fail: (error: unknown) => AnyQueryResult,
): Generator<unknown, AnyQueryResult> {
  if (!start()) return NOT_SENT;
  try {
    return yield* work;
  } catch (error) {
    return fail(error);
  }
}
