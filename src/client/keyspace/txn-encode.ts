/**
 * Converts a transaction to its wire form. Unknown fields are rejected, so that a misspelled condition is not
 * ignored.
 */

import { isObject } from '../../base/is-object.ts';
import { invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type {
  Compare,
  Fence,
  KeyRange,
  Operand,
  TxnOperation,
  TxnStep as WireStep,
} from '../../wire/messages/client-protocol.ts';
import { REVISION_BOUNDS } from '../../wire/operations/revision-bounds.ts';
import { TxnDecodeBudget } from '../../wire/operations/txn-decode-budget.ts';
import {
  checkAmount,
  checkArray,
  checkAtRevision,
  checkBoolean,
  checkInt64,
  checkInteger,
  checkNoUnknownFields,
  checkScanOptions,
  DELETE_OPTIONS,
  JOB_OPTIONS,
  PUT_OPTIONS,
  sequentialOptionOf,
  toConditions,
  toLifetimeFields,
  toTtlField,
} from '../arguments/checked-options.ts';
import { toFenceField } from '../arguments/fence.ts';
import { pushTargetOf, toPush } from '../arguments/job-options.ts';
import type { KeyspaceView } from '../arguments/keyspace-view.ts';
import { queryAtRevision } from '../requests/read-queries-and-pages.ts';
import { countQuery } from '../requests/scan.ts';
import { splitStep } from '../requests/split-steps.ts';
import type {
  CountStep,
  GetManyStep,
  GetStep,
  KeyCompare,
  KeyStep,
  ScanStep,
  Txn,
  TxnCompare,
  TxnStep,
} from './txn-types.ts';

const TXN_FIELDS = ['when', 'do', 'otherwise'];
const RANGE_FIELDS = ['prefix', 'start', 'end'];
const OPERANDS = ['value', 'version', 'createRevision', 'modRevision', 'lease'] as const;
const OPERATORS: ReadonlySet<unknown> = new Set(['=', '!=', '<', '>']);

/** The allowed fields for each kind of transaction step, in addition to the field that names the kind. */
const STEP_FIELDS: Readonly<Record<string, readonly string[]>> = {
  put: ['value', ...PUT_OPTIONS],
  delete: DELETE_OPTIONS,
  increment: ['by', 'fence', 'ttlMs'],
  get: ['atRevision'],
  getMany: ['atRevision'],
  scan: ['limit', 'reverse', 'keysOnly', 'atRevision', ...REVISION_BOUNDS],
  count: [],
  txn: [],
  push: ['value', 'fence', ...JOB_OPTIONS],
};

export type AnyTxn<In> = Txn<readonly TxnStep<In>[], readonly TxnStep<In>[], In>;

/**
 * The parts of a transaction can have different codecs. `StrictTxn` has checked the types of their values.
 */
type AnyView = KeyspaceView<unknown, unknown>;

/** The budget of a node's decoder applies here too, so that a deep or circular transaction fails quickly. */
export function toTxn(txn: AnyTxn<unknown>, view: AnyView, budget = new TxnDecodeBudget()): TxnOperation {
  checkNoUnknownFields('a transaction', txn, TXN_FIELDS);
  const when = checkArray('when', txn.when ?? []);
  const steps = checkArray('do', txn.do);
  const otherwise = checkArray('otherwise', txn.otherwise ?? []);
  const excess = budget.enter() ?? budget.countItems(when.length + steps.length + otherwise.length);
  if (excess !== null) throw new QuorateError(excess.code, excess.message);
  // Unlike `map`, `Array.from` passes the holes of a sparse array to the checks.
  const operation: TxnOperation = {
    type: 'txn',
    when: Array.from(when, (compare) => toCompare(compare, view)),
    do: Array.from(steps, (step) => toStep(step, view, budget)),
    otherwise: Array.from(otherwise, (step) => toStep(step, view, budget)),
  };
  budget.leave();
  return operation;
}

/** Returns the view that a step or compare names with `in`, or else that of its transaction. */
export function resolveKeyspaceView(part: TxnStep<unknown> | TxnCompare<unknown>, outer: AnyView): AnyView {
  return 'in' in part && part.in !== undefined ? outer.switchTo<unknown, unknown>(part.in) : outer;
}

function toCompare(compare: TxnCompare<unknown>, outer: AnyView): Compare {
  checkNoUnknownFields('a comparison', compare, ['key', ...RANGE_FIELDS, ...OPERANDS, 'operator', 'in']);
  const view = resolveKeyspaceView(compare, outer);
  const operator = compare.operator ?? '=';
  if (!OPERATORS.has(operator)) throw invalidArgumentError('operator must be =, !=, < or >');
  return { target: toCompareTarget(compare, view), operator, operand: operandOf(compare, view) };
}

function toCompareTarget(compare: KeyCompare<unknown>, view: AnyView): KeyRange {
  const named = ['key', 'prefix', 'start'].filter((field) => field in compare);
  if (named.length !== 1) throw invalidArgumentError('a comparison requires one of key, prefix, start');
  if (Object.hasOwn(compare, 'end') && named[0] !== 'start') {
    throw invalidArgumentError('a comparison with end requires start');
  }
  if ('key' in compare) return { start: view.key(compare.key), end: null };
  if ('prefix' in compare) return view.range({ prefix: compare.prefix });
  return view.range({ start: compare.start, end: compare.end });
}

function operandOf(compare: KeyCompare<unknown>, view: AnyView): Operand {
  if (OPERANDS.filter((operand) => operand in compare).length !== 1) {
    throw invalidArgumentError(`a comparison requires one of ${OPERANDS.join(', ')}`);
  }
  // Copy the value: a read-only transaction is encoded again for each attempt, and the caller may change the
  // bytes.
  if ('value' in compare) return { type: 'value', value: new Uint8Array(view.value(compare.value)) };
  if ('version' in compare) return { type: 'version', number: checkInteger('version', compare.version, 0) };
  if ('createRevision' in compare) {
    return { type: 'createRevision', number: checkInteger('createRevision', compare.createRevision, 0) };
  }
  if ('modRevision' in compare) {
    return { type: 'modRevision', number: checkInteger('modRevision', compare.modRevision, 0) };
  }
  return { type: 'lease', lease: checkInt64('lease', compare.lease) };
}

function toStep(step: TxnStep<unknown>, outer: AnyView, budget: TxnDecodeBudget): WireStep {
  checkStepFields(step);
  if ('push' in step) {
    return {
      ...toPush(pushTargetOf<unknown>(step.push, outer), step.value, step),
      ...toFenceField(step, outer),
    };
  }
  return toKeyStep(step, resolveKeyspaceView(step, outer), budget);
}

function toKeyStep(step: KeyStep<unknown>, view: AnyView, budget: TxnDecodeBudget): WireStep {
  if ('put' in step) {
    const value = view.value(step.value);
    return {
      type: 'put',
      key: view.key(step.put),
      value,
      ...toPutDeleteOptionFields(step, view),
      ...toLifetimeFields(step),
      ...sequentialOptionOf(step),
    };
  }
  if ('delete' in step) {
    const fields = toPutDeleteOptionFields(step, view);
    const parts = view.partsToDelete(step.delete);
    return splitStep<WireStep>(parts, (target) => ({ type: 'delete', target, ...fields }));
  }
  if ('increment' in step) {
    const by = checkAmount(step.by ?? 1);
    return {
      type: 'increment',
      key: view.key(step.increment),
      by,
      ...toTtlField(step),
      ...toFenceField(step, view),
    };
  }
  return 'txn' in step ? toTxn(step.txn, view, budget) : toReadStep(step, view);
}

function toPutDeleteOptionFields(
  step: Parameters<typeof toConditions>[0],
  view: KeyspaceView<never, unknown>,
): {
  readonly conditions: ReturnType<typeof toConditions>;
  readonly returnPrevious: boolean;
  readonly fence?: Fence;
} {
  const returnPrevious = checkBoolean('returnPrevious', step.returnPrevious, false);
  return { conditions: toConditions(step), returnPrevious, ...toFenceField(step, view) };
}

function toReadStep(
  step: GetStep | GetManyStep | ScanStep | CountStep,
  view: KeyspaceView<never, unknown>,
): WireStep {
  if ('count' in step) {
    return splitStep(view.partsOfRange(step.count), countQuery);
  }
  const atRevision = checkAtRevision(step.atRevision);
  if ('scan' in step) {
    const parts = view.partsOfRange(step.scan);
    const { filter, ...terms } = checkScanOptions(step);
    return splitStep<WireStep>(terms.reverse ? parts.toReversed() : parts, (range) =>
      queryAtRevision(atRevision, { type: 'scan', range, ...terms, countOnly: false }, filter),
    );
  }
  const keys = 'get' in step ? [step.get] : checkArray('getMany', step.getMany);
  return queryAtRevision(atRevision, { type: 'get', keys: keys.map((key) => view.key(key)) });
}

function checkStepFields(step: TxnStep<unknown>): void {
  if (!isObject(step)) {
    throw invalidArgumentError('a transaction operation must be an object');
  }
  const [verb, ...more] = Object.keys(STEP_FIELDS).filter((each) => each in step);
  if (verb === undefined || more.length > 0) {
    throw invalidArgumentError(
      `a transaction operation requires one of ${Object.keys(STEP_FIELDS).join(', ')}`,
    );
  }
  checkNoUnknownFields(`the ${verb} operation`, step, [
    verb,
    ...(STEP_FIELDS[verb] ?? []),
    ...(verb === 'push' ? [] : ['in']),
  ]);
}
