/** Converts the reply to a transaction into one SDK result for each step. */
import type { StepResult, TxnReply } from '../../wire/messages/client-protocol.ts';
import type { Entry } from '../arguments/entry.ts';
import { deleteResult, foreign, counterResult, putResult } from '../requests/replies.ts';
import type { ScanPage, Txn, TxnResult, TxnStep, TxnStepResult } from './txn-types.ts';
import type { View } from '../arguments/view.ts';

type AnyStep = TxnStep<unknown>;
type AnySteps = readonly AnyStep[];
type AnyTxn = Txn<AnySteps, AnySteps, unknown>;

/**
 * Copies a transaction's steps for decoding the reply later, because the program may modify the original steps while
 * the request is in flight.
 */
export function askedBy(txn: AnyTxn): AnyTxn {
  return { do: txn.do.map(copyOf), otherwise: (txn.otherwise ?? []).map(copyOf) };
}

function copyOf(step: AnyStep): AnyStep {
  if ('txn' in step) return { txn: askedBy(step.txn) };
  return 'getMany' in step ? { getMany: [...step.getMany] } : { ...step };
}

export function txnResult<Do extends AnySteps, Otherwise extends AnySteps, Out>(
  txn: AnyTxn,
  reply: TxnReply,
  view: View<never, Out>,
): TxnResult<Do, Otherwise, Out> {
  const { succeeded, revision } = reply;
  const steps: AnySteps = succeeded ? txn.do : (txn.otherwise ?? []);
  if (steps.length !== reply.results.length) throw foreign('txn');
  const results = steps.map((step, place) => stepResult(step, reply.results[place], view));
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a mapped tuple; each place was checked above
  return { succeeded, revision, results } as unknown as TxnResult<Do, Otherwise, Out>;
}

function stepResult<Out>(
  step: AnyStep,
  result: StepResult | undefined,
  view: View<never, Out>,
): TxnStepResult<Out> {
  if (result?.type === 'put') return expected('put' in step, putResult(result, view));
  if (result?.type === 'delete') return expected('delete' in step, deleteResult(result, view));
  if (result?.type === 'increment') return expected('increment' in step, counterResult(result));
  if (result?.type === 'txn' && 'txn' in step) return txnResult(step.txn, result, view);
  if (result?.type === 'get') return entriesOf(step, result.records, view);
  if (result?.type === 'scan') return pageOf(step, result, result.more, view);
  if (result?.type === 'past') {
    return result.result.type === 'get'
      ? entriesOf(step, result.result.records, view)
      : pageOf(step, result.result, result.resume !== null, view);
  }
  // This includes the result of a write for which the SDK has no step.
  throw foreign('a step');
}

function expected<Result>(isAsked: boolean, result: Result): Result {
  if (isAsked) return result;
  throw foreign('a step');
}

function entriesOf<Out>(
  step: AnyStep,
  records: Extract<StepResult, { type: 'get' }>['records'],
  view: View<never, Out>,
): Entry<Out> | undefined | readonly (Entry<Out> | undefined)[] {
  const entries = records.map((record) => view.entryOrNone(record));
  if ('get' in step && records.length === 1) return entries[0];
  return expected('getMany' in step && records.length === step.getMany.length, entries);
}

function pageOf<Out>(
  step: AnyStep,
  { records, count }: Extract<StepResult, { type: 'scan' }>,
  more: boolean,
  view: View<never, Out>,
): ScanPage<Out> | number {
  if ('count' in step) return count;
  return expected('scan' in step, { entries: records.map((record) => view.entry(record)), more });
}
