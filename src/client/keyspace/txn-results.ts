/** Converts the response to a transaction into one SDK result for each step. */
import type { StepResult, TxnResponse } from '../../wire/messages/client-protocol.ts';
import type { Entry } from '../arguments/entry.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import {
  toDeleteResult,
  toIncrementResult,
  toPushResult,
  toPutResult,
  unexpectedResponse,
} from '../requests/responses.ts';
import { mergeDeleteResults, mergeScanResults } from '../requests/split-steps.ts';
import { resolveKeyspaceView } from './txn-encode.ts';
import type { ScanPage, Txn, TxnResult, TxnStep, TxnStepResult } from './txn-types.ts';

type AnyStep = TxnStep<unknown>;
type UntypedSteps = readonly AnyStep[];
type UntypedTxn = Txn<UntypedSteps, UntypedSteps, unknown>;

/**
 * Copies a transaction's steps for decoding the response later, because the application may modify the
 * original steps while the request is in flight.
 */
export function copySteps(txn: UntypedTxn): UntypedTxn {
  return { do: txn.do.map(copyStep), otherwise: (txn.otherwise ?? []).map(copyStep) };
}

function copyStep(step: AnyStep): AnyStep {
  if ('txn' in step) return { ...step, txn: copySteps(step.txn) };
  return 'getMany' in step ? { ...step, getMany: [...step.getMany] } : { ...step };
}

export function txnResult<Do extends UntypedSteps, Otherwise extends UntypedSteps, Out>(
  txn: UntypedTxn,
  response: TxnResponse,
  view: KeyspaceView<never, Out>,
): TxnResult<Do, Otherwise, Out> {
  const { succeeded, revision } = response;
  const steps: UntypedSteps = succeeded ? txn.do : (txn.otherwise ?? []);
  if (steps.length !== response.results.length) throw unexpectedResponse('txn');
  const results = steps.map((step, index) =>
    stepResult(step, response.results[index], resolveKeyspaceView(step, view)),
  );
  // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- a mapped tuple; each place was checked above
  return { succeeded, revision, results } as unknown as TxnResult<Do, Otherwise, Out>;
}

function stepResult<Out>(
  step: AnyStep,
  result: StepResult | undefined,
  view: KeyspaceView<never, Out>,
): TxnStepResult<Out> {
  if (result?.type === 'put') return checkResultType('put' in step, toPutResult(result, view));
  if (result?.type === 'delete') return checkResultType('delete' in step, toDeleteResult(result, view));
  if (result?.type === 'increment') return checkResultType('increment' in step, toIncrementResult(result));
  if (result?.type === 'queuePush') return checkResultType('push' in step, toPushResult(result));
  if (result?.type === 'txn' && 'txn' in step) return txnResult(step.txn, result, view);
  if (result?.type === 'txn' && 'delete' in step) return toDeleteResult(mergeDeleteResults(result), view);
  if (result?.type === 'txn') {
    return stepResult(step, mergeScanResults(result, 'scan' in step ? step.limit : undefined), view);
  }
  if (result?.type === 'get') return entriesOf(step, result.records, view);
  if (result?.type === 'scan') return toScanResult(step, result, result.more, view);
  if (result?.type === 'historical') {
    return result.result.type === 'get'
      ? entriesOf(step, result.result.records, view)
      : toScanResult(step, result.result, result.resume !== null, view);
  }
  // This includes the result of a write for which the SDK has no step.
  throw unexpectedResponse('a transaction operation');
}

function checkResultType<Result>(matchesStep: boolean, result: Result): Result {
  if (matchesStep) return result;
  throw unexpectedResponse('a transaction operation');
}

function entriesOf<Out>(
  step: AnyStep,
  records: Extract<StepResult, { type: 'get' }>['records'],
  view: KeyspaceView<never, Out>,
): Entry<Out> | undefined | readonly (Entry<Out> | undefined)[] {
  const entries = records.map((record) => view.entryOrNone(record));
  if ('get' in step && records.length === 1) return entries[0];
  return checkResultType('getMany' in step && records.length === step.getMany.length, entries);
}

function toScanResult<Out>(
  step: AnyStep,
  { records, count }: Extract<StepResult, { type: 'scan' }>,
  more: boolean,
  view: KeyspaceView<never, Out>,
): ScanPage<Out> | number {
  if ('count' in step) return count;
  if (!('scan' in step)) throw unexpectedResponse('a transaction operation');
  return { entries: records.map((record) => view.entry(record, step)), more };
}
