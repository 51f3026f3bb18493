/** Sends the results or errors of reads to clients. */
import type { AnyQueryResult } from '../../kv/contract/operation.ts';
import type { Steps } from '../../kv/entry/unfinished-entry.ts';
import type { StateMachine } from '../../kv/state-machine.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { ClientConnections } from './connections.ts';
import type { NodeLoopOptions } from '../contract/loop-io.ts';
import type { ReadAnswers } from '../reads/state-reads.ts';

/** The result of a read that has already failed. The client never gets it, because a request is answered once. */
const NOT_SENT: AnyQueryResult = { type: 'get', records: [] };

export function readAnswers(
  clients: () => ClientConnections,
  machine: StateMachine,
  { limits, tap }: Pick<NodeLoopOptions, 'limits' | 'tap'>,
): ReadAnswers {
  return {
    ask: (request, level, ageMs) => {
      const fail = (error: unknown): AnyQueryResult => {
        // A QuorateError is a failure of the disk, which must stop the node (see `brokenInvariant`).
        if (QuorateError.is(error)) throw error;
        clients().readThrew(request, error);
        return NOT_SENT;
      };
      // A query changes nothing, and the caller has finished the last entry. So the state survives an exception here.
      let work: Steps<AnyQueryResult>;
      try {
        work = machine.ask(request.query, limits);
      } catch (error) {
        return fail(error);
      }
      if ('next' in work) return begun(work, () => tap?.read(level, ageMs), fail);
      tap?.read(level, ageMs);
      return work;
    },
    answer: (...answer) => clients().answerRead(...answer),
    tooStale: (request, ageMs) => {
      const known = ageMs === null ? 'of unknown age' : `up to ${ageMs} ms old`;
      const message = `the state of this node is ${known}, and no leader has confirmed it in time`;
      const details = ageMs === null ? {} : { ageMs };
      clients().failed(request, 'TOO_STALE', message, 'not-applied', details);
    },
  };
}

function* begun<T>(
  work: Generator<unknown, T>,
  tell: () => void,
  fail: (error: unknown) => T,
): Generator<unknown, T> {
  tell();
  try {
    return yield* work;
  } catch (error) {
    return fail(error);
  }
}
