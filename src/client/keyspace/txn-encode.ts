/** Converts a transaction to its wire form. Unknown fields are refused, so that a misspelt condition is not ignored. */
import type {
  Compare,
  Fence,
  GetQuery,
  KeyRange,
  Operand,
  ScanQuery,
  TxnOperation,
  TxnStep as WireStep,
} from '../../wire/messages/client-protocol.ts';
import { QuorateError } from '../../wire/errors.ts';
import { REVISION_BOUNDS } from '../../wire/operations/revision-bounds.ts';
import {
  DELETE,
  PUT,
  checkFields,
  conditionsOf,
  filterOf,
  flag,
  int64,
  leaseOf,
  listOf,
  revisionTerm,
  scanTerms,
  ticketOf,
  wholeNumber,
} from '../arguments/checked-options.ts';
import { fenceOf } from '../arguments/fence.ts';
import { asOf } from '../requests/past.ts';
import type { CountStep, GetManyStep, GetStep, ScanStep, Txn, TxnCompare, TxnStep } from './txn-types.ts';
import type { View } from '../arguments/view.ts';

const TXN_FIELDS = ['when', 'do', 'otherwise'];
const RANGE_FIELDS = ['prefix', 'start', 'end'];
const OPERANDS = ['value', 'version', 'createRevision', 'modRevision', 'lease'] as const;
const OPERATORS: ReadonlySet<unknown> = new Set(['=', '!=', '<', '>']);

/** The allowed fields for each kind of transaction step, in addition to the field that names the kind. */
const STEPS: Readonly<Record<string, readonly string[]>> = {
  put: ['value', ...PUT],
  delete: DELETE,
  increment: ['by', 'fence'],
  get: ['atRevision'],
  getMany: ['atRevision'],
  scan: ['limit', 'reverse', 'keysOnly', 'atRevision', ...REVISION_BOUNDS],
  count: [],
  txn: [],
};

export type AnyTxn<In> = Txn<readonly TxnStep<In>[], readonly TxnStep<In>[], In>;

export function toTxn<In>(txn: AnyTxn<In>, view: View<In, unknown>): TxnOperation {
  checkFields('a transaction', txn, TXN_FIELDS);
  return {
    type: 'txn',
    when: listOf('when', txn.when ?? []).map((compare) => toCompare(compare, view)),
    do: listOf('do', txn.do).map((step) => toStep(step, view)),
    otherwise: listOf('otherwise', txn.otherwise ?? []).map((step) => toStep(step, view)),
  };
}

function toCompare<In>(compare: TxnCompare<In>, view: View<In, unknown>): Compare {
  checkFields('a compare', compare, ['key', ...RANGE_FIELDS, ...OPERANDS, 'operator']);
  const operator = compare.operator ?? '=';
  if (!OPERATORS.has(operator)) throw invalid('operator must be =, !=, < or >');
  return { target: targetOf(compare, view), operator, operand: operandOf(compare, view) };
}

function targetOf<In>(compare: TxnCompare<In>, view: View<In, unknown>): KeyRange {
  const named = ['key', 'prefix', 'start'].filter((field) => field in compare);
  if (named.length !== 1) throw invalid('a compare needs one of key, prefix, start');
  if ('key' in compare) return { start: view.key(compare.key), end: null };
  if ('prefix' in compare) return view.range({ prefix: compare.prefix });
  return view.range({ start: compare.start, end: compare.end });
}

function operandOf<In>(compare: TxnCompare<In>, view: View<In, unknown>): Operand {
  if (OPERANDS.filter((operand) => operand in compare).length !== 1) {
    throw invalid(`a compare needs one of ${OPERANDS.join(', ')}`);
  }
  // Copy the value: a read-only transaction is encoded again for each attempt, and the caller may change the bytes.
  if ('value' in compare) return { type: 'value', value: new Uint8Array(view.value(compare.value)) };
  if ('version' in compare) return { type: 'version', number: wholeNumber('version', compare.version, 0) };
  if ('createRevision' in compare) {
    return { type: 'createRevision', number: wholeNumber('createRevision', compare.createRevision, 0) };
  }
  if ('modRevision' in compare) {
    return { type: 'modRevision', number: wholeNumber('modRevision', compare.modRevision, 0) };
  }
  return { type: 'lease', lease: int64('lease', compare.lease) };
}

function toStep<In>(step: TxnStep<In>, view: View<In, unknown>): WireStep {
  checkVerb(step);
  if ('put' in step) {
    const value = view.value(step.value);
    return {
      type: 'put',
      key: view.key(step.put),
      value,
      ...guarded(step),
      ...leaseOf(step),
      ...ticketOf(step),
    };
  }
  if ('delete' in step) return { type: 'delete', target: view.target(step.delete), ...guarded(step) };
  if ('increment' in step) {
    const by = int64('by', step.by ?? 1n);
    return { type: 'increment', key: view.key(step.increment), by, ...fenceOf(step) };
  }
  return 'txn' in step ? toTxn(step.txn, view) : toRead(step, view);
}

function guarded(step: Parameters<typeof conditionsOf>[0]): {
  readonly conditions: ReturnType<typeof conditionsOf>;
  readonly returnPrevious: boolean;
  readonly fence?: Fence;
} {
  const returnPrevious = flag('returnPrevious', step.returnPrevious, false);
  return { conditions: conditionsOf(step), returnPrevious, ...fenceOf(step) };
}

function toRead(step: GetStep | GetManyStep | ScanStep | CountStep, view: View<never, unknown>): WireStep {
  const read = presentRead(step, view);
  if ('count' in step) return read;
  return asOf(revisionTerm(step.atRevision), read, 'scan' in step ? filterOf(step) : undefined);
}

function presentRead(
  step: GetStep | GetManyStep | ScanStep | CountStep,
  view: View<never, unknown>,
): GetQuery | ScanQuery {
  if ('get' in step) return { type: 'get', keys: [view.key(step.get)] };
  if ('getMany' in step) {
    const keys = listOf('getMany', step.getMany).map((key) => view.key(key));
    return { type: 'get', keys };
  }
  if ('scan' in step) {
    const range = view.range(step.scan);
    const { limit, reverse, keysOnly } = scanTerms(step);
    return { type: 'scan', range, limit, reverse, keysOnly, countOnly: false };
  }
  const range = view.range(step.count);
  return { type: 'scan', range, limit: 0, reverse: false, keysOnly: true, countOnly: true };
}

function checkVerb(step: TxnStep<unknown>): void {
  if (typeof step !== 'object' || step === null) throw invalid('a step must be an object');
  const [verb, ...more] = Object.keys(STEPS).filter((each) => each in step);
  if (verb === undefined || more.length > 0) {
    throw invalid(`a step needs one of ${Object.keys(STEPS).join(', ')}`);
  }
  checkFields(`the ${verb} step`, step, [verb, ...(STEPS[verb] ?? [])]);
}

function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
