import type { CallOptions } from '../arguments/options.ts';

/** Marks the options of a request that tracing omits. It is passed on like `RESTARTS_ON_PROGRESS`. */
export const IS_UNTRACED: unique symbol = Symbol('isUntraced');

/** Returns the options for a background request, or for one step of a call that is traced as a whole. */
export function untraced<Options extends CallOptions>(options: Options): Options {
  return { ...options, [IS_UNTRACED]: true };
}
