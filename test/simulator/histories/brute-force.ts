/**
 * Tries all orders one after the other, without a cache, hints or partitions. Suitable for up to ten
 * operations.
 */
import type { Model, TimedCall } from '../linearizability/index.ts';

export function isLinearizable<Input, Output, State>(
  model: Model<Input, Output, State>,
  calls: readonly TimedCall<Input, Output>[],
): boolean {
  return canGoOn(model, calls, model.initial);
}

function canGoOn<Input, Output, State>(
  model: Model<Input, Output, State>,
  left: readonly TimedCall<Input, Output>[],
  state: State,
): boolean {
  if (left.every((call) => call.response === null)) return true;
  const firstReturnMs = Math.min(...left.map((call) => call.returnMs));
  return left.some((call) => {
    if (call.callMs > firstReturnMs) return false;
    const { input, response } = call;
    const after =
      response === null ? model.stepUnknown(state, input) : model.step(state, input, response.output);
    if (after === null) return false;
    const others = left.filter((other) => other !== call);
    return canGoOn(model, others, after);
  });
}
