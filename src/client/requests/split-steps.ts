/**
 * Turns a deletion or scan that leaves out internal keys into a transaction with one step for each part of
 * its range.
 */
import { sumBy } from '../../base/sum.ts';
import type { KeyRange, StepResult, TxnResponse } from '../../wire/messages/client-protocol.ts';
import { unexpectedResponse } from './responses.ts';

interface SplitStep<Step> {
  readonly type: 'txn';
  readonly when: readonly [];
  readonly do: readonly Step[];
  readonly otherwise: readonly [];
}

export function splitStep<Step, Part = KeyRange>(
  parts: readonly Part[],
  stepFor: (part: Part) => Step,
): Step | SplitStep<Step> {
  const steps = parts.map(stepFor);
  const [only] = steps;
  return only !== undefined && steps.length === 1
    ? only
    : { type: 'txn', when: [], do: steps, otherwise: [] };
}

export function mergeDeleteResults({
  results,
  revision,
}: TxnResponse): Extract<StepResult, { type: 'delete' }> {
  const parts = results.filter((result) => result.type === 'delete');
  const deleted = sumBy(parts, (part) => part.deleted);
  return { type: 'delete', revision, deleted, previous: parts.flatMap(({ previous }) => previous) };
}

/** Joins the pages up to the first that is incomplete, so that the result has no gap. */
export function mergeScanResults(
  { results }: TxnResponse,
  limit = Infinity,
): Extract<StepResult, { type: 'scan' }> {
  const all = results.map((result) => {
    const page = result.type === 'historical' ? result.result : result;
    if (page.type !== 'scan') throw unexpectedResponse('scan');
    return result.type === 'historical' ? { ...page, more: result.resume !== null } : page;
  });
  const incomplete = all.findIndex(({ more }) => more);
  const pages = incomplete === -1 ? all : all.slice(0, incomplete + 1);
  const records = pages.flatMap((page) => page.records);
  const count = sumBy(pages, (page) => page.count);
  return {
    type: 'scan',
    records: records.slice(0, limit),
    count,
    more: incomplete !== -1 || records.length > limit,
  };
}
