/**
 * Recognises the transactions with which workers move a job between its states (client/coordination/queue-store.ts). A
 * full store accepts them, because workers could otherwise never delete the backlog that has filled it.
 *
 * A move replaces one state key that provably exists by one of the same job, and may add the job's claim. So no number
 * of moves adds a job, or more than two small records to one.
 */
import type { Bytes, Operation, TxnStep } from '../../../kv/contract/operation-and-query-types.ts';
import type { Compare } from '../../../ops/records.ts';
import { lenientDecoder } from '../../../wire/bytes/text-coders.ts';

/** Enough for a state with the longest type and error that the SDK writes. */
const MAX_VALUE_BYTES = 2_048;
const JOB_KEY = /^(~queue\/[^#]+#)(scheduled\/\d{16}|ready|running|dead|taken)\/(\d{16})$/u;

type Step = Operation | TxnStep;

/** Returns the steps of `operation`, at any depth, except for the puts that move jobs. */
export function stepsBesideJobMoves(operation: Step, movedJobs: Set<string> = new Set()): readonly Step[] {
  if (operation.type !== 'txn') return [operation];
  const move = putsOfMove(operation.when, operation.do, movedJobs);
  return [...operation.do, ...operation.otherwise]
    .filter((step) => !move.includes(step))
    .flatMap((step) => stepsBesideJobMoves(step, movedJobs));
}

/** Returns the puts of a branch that moves a job. A job moves once in a request, or one proof would pay for many puts. */
function putsOfMove(
  when: readonly Compare[],
  steps: readonly TxnStep[],
  movedJobs: Set<string>,
): readonly TxnStep[] {
  const deleted = steps.find(
    (step) => step.type === 'delete' && jobKeyOf(step.target.start)?.isClaim === false,
  );
  if (deleted?.type !== 'delete' || deleted.target.end !== null) return [];
  const source = jobKeyOf(deleted.target.start);
  if (source === null || movedJobs.has(source.job)) return [];
  if (!when.some((compare) => provesKey(compare, deleted.target.start))) return [];
  movedJobs.add(source.job);
  const findPut = (isClaim: boolean): TxnStep | undefined =>
    steps.find((step) => {
      if (step.type !== 'put' || step.sequential === true || step.value.length > MAX_VALUE_BYTES)
        return false;
      const target = jobKeyOf(step.key);
      return target?.job === source.job && target.isClaim === isClaim;
    });
  return [findPut(false), findPut(true)].filter((step) => step !== undefined);
}

/** Whether the compare holds only if the key exists. */
function provesKey({ target, operator, operand }: Compare, key: Bytes): boolean {
  if (operand.type !== 'modRevision') return false;
  if (operator !== (operand.number === 0 ? '>' : '=')) return false;
  return (
    target.end === null &&
    target.start.length === key.length &&
    target.start.every((byte, at) => byte === key[at])
  );
}

function jobKeyOf(key: Bytes): { readonly job: string; readonly isClaim: boolean } | null {
  const text = lenientDecoder.decode(key);
  const [, queue, folder, id] = JOB_KEY.exec(text) ?? [];
  // Different bytes that are not UTF-8 decode to the same text.
  if (queue === undefined || text.includes('\uFFFD')) return null;
  return { job: `${queue}${id}`, isClaim: folder === 'taken' };
}
