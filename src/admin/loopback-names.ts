/** Explains that nodes listen on loopback by mistake, for `init` and `doctor`. */
import { QuorateError } from '../wire/errors.ts';
import type { NodeStatus } from './status.ts';

/** Returns one sentence, with its remedy, for each affected port of the node. */
export function describeLoopbackNames({ id, loopbackNames = [] }: NodeStatus): readonly string[] {
  return loopbackNames.map(({ message, hint }) => `on ${id}, ${message}: ${hint}, and restart the node`);
}

/** If `init` failed because nodes are missing, puts the loopback names in `statuses` before its hint. */
export function withLoopbackHint(error: unknown, statuses: readonly NodeStatus[]): unknown {
  const causes = statuses.flatMap(describeLoopbackNames);
  if (!QuorateError.is(error) || error.code !== 'NOT_BOOTSTRAPPED' || causes.length === 0) return error;
  const { code, message, outcome, details, cause } = error;
  const hint = causes.concat(details.hint ?? []).join('\n');
  return new QuorateError(code, message, { outcome, cause, details: { ...details, hint } });
}
