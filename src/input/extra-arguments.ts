/** Rejects the extra arguments of a public method, which JavaScript would silently ignore. */
import { invalidArgumentError } from '../wire/errors.ts';

const OPTION_NAME = /^(?:signal|force|timeout|\w+Ms)$/u;

/**
 * Throws if a call has more than `max` arguments. A method with one parameter may be passed to `map` or
 * `forEach`.
 */
export function checkArgumentCount(args: ArrayLike<unknown>, max: number): void {
  if (args.length <= max || (max === 1 && isIterationCall(args))) return;
  if (Array.from(args).some((arg, index) => index >= max && arg !== undefined)) {
    throw invalidArgumentError(`too many arguments: expected at most ${max}, got ${args.length}`);
  }
}

/**
 * Whether the arguments are the element, index and collection that an array, set or map passes to its
 * callback.
 */
export function isIterationCall({ 1: index, 2: collection }: ArrayLike<unknown>): boolean {
  return Array.isArray(collection) ? typeof index === 'number' : 'has' in Object(collection);
}

/**
 * Throws if a method without parameters, such as `close`, was given options. Such a method may be an event
 * listener or a test hook, which receives arbitrary values, so options are recognized by their names.
 */
export function checkNoOptions(first: unknown): void {
  const names = typeof first === 'object' && first !== null ? Object.keys(first) : [];
  if (names.length > 0 && names.every((name) => OPTION_NAME.test(name))) {
    throw invalidArgumentError(`unknown option "${names[0]}"; this method has no options`);
  }
}
