/**
 * The one entry of the SDK's public methods. Each class declares its methods in a table, and this module
 * enforces the rules that all of them share:
 *
 * - An unknown option is rejected. So is an extra argument, which may be a condition or a fencing token.
 * - A read may be the callback of `map`, so it ignores extra arguments, and an index in place of its options.
 * - A call that would bypass an enclosing `transact` is rejected.
 * - Only a synchronous method throws. Otherwise, the promise rejects or the loop throws.
 * - An error shows the caller (caller-stack.ts).
 */
import { checkArgumentCount, checkNoOptions } from '../../input/extra-arguments.ts';
import { isMethod, type Method, reportingCaller } from './caller-stack.ts';
import { checkOptionNames, checkReadHasNoOptions, isIndex } from './checked-options.ts';

/** A `generator` and a `scan` are reads too. A `scan` starts anew with each loop over its result. */
type Kind = 'sync' | 'syncRead' | 'async' | 'asyncRead' | 'generator' | 'scan';

type KindOf<Result> = [Result] extends [Promise<unknown>]
  ? 'async' | 'asyncRead'
  : [Result] extends [AsyncIterable<unknown>]
    ? 'generator' | 'scan'
    : 'sync' | 'syncRead';

type Row<K = Kind, Count = number, Option = string> = readonly [
  kind: K,
  parameterCount: Count,
  /** The names of the options, if the last parameter has any. */
  options?: readonly Option[],
  /** Forbids the method inside `transact`, and names what to use there. Empty if nothing replaces it. */
  inTransact?: string,
];

type RowOf<Args extends readonly unknown[], Result> = Row<
  KindOf<Result>,
  Args['length'],
  Args extends readonly [...unknown[], infer Options] ? keyof NonNullable<Options> : never
>;

/**
 * A row for each method of `T`, which must match the method's signature. The row is null if the method is
 * internal, or must stay as it is written. TypeScript cannot infer the parameters of generic overloads.
 */
type MethodTable<T> = {
  readonly [Name in keyof T & string as T[Name] extends (...args: never) => unknown
    ? Name
    : never]: T[Name] extends (...args: infer Args) => infer Result
    ? RowOf<Required<Args>, Result> | null
    : Row;
};

/** Throws if `method` is called inside `transact`. */
type TransactGuard<T> = (self: T, method: string, replacement: string) => void;

/** Makes the methods of a class enter through their rows. Call it in a `static` block. */
export function defineMethods<T extends object, Inherited extends keyof T = never>(
  { name: className, prototype }: { readonly name: string; readonly prototype: T },
  table: NoInfer<MethodTable<Omit<T, Inherited>>>,
  guard?: TransactGuard<T>,
): void {
  for (const key of Reflect.ownKeys(prototype)) {
    const method: unknown = Object.getOwnPropertyDescriptor(prototype, key)?.value;
    const row: Row | null = Reflect.get(table, key);
    if (key === 'constructor' || row === null || !isMethod(method)) continue;
    // Only the language calls the methods that are named by symbols, such as `Symbol.asyncDispose`.
    const entry =
      typeof key === 'symbol'
        ? reportingCaller(className, method)
        : reportingCaller(`${className}.${key}`, checkingCall(key, method, row, guard));
    const signature = { name: { value: method.name }, length: { value: method.length } };
    Reflect.set(prototype, key, Object.defineProperties(entry, signature));
  }
}

function checkingCall<T>(name: string, method: Method<T>, row: Row, guard?: TransactGuard<T>): Method<T> {
  const [kind, count, options, inTransact] = row;
  const isRead = kind !== 'sync' && kind !== 'async';
  const hasRequiredOptions = method.length === count;

  function checkArguments(args: unknown[]): void {
    if (options !== undefined) {
      // A scan takes a number for an index only if the array follows, because it may be meant as a limit.
      const takesIndex = isRead && count > 1 && (kind !== 'scan' || args.length > count);
      if (takesIndex && isIndex(args[count - 1])) args.length = count - 1;
      if (hasRequiredOptions || args[count - 1] !== undefined) checkOptionNames(options, args[count - 1]);
    } else if (isRead) {
      checkReadHasNoOptions(args[count]);
    }
    if (count === 0) checkNoOptions(args[0]);
    else if (!isRead) checkArgumentCount(args, count);
  }

  function enter(this: T, ...args: unknown[]): unknown {
    try {
      checkArguments(args);
      if (inTransact !== undefined) guard?.(this, name, inTransact);
      return method.apply(this, args);
    } catch (error) {
      if (kind.startsWith('sync')) throw error;
      return kind.startsWith('async') ? Promise.reject(error) : failingLoop(error);
    }
  }

  function enterWithLoop(this: T, ...args: unknown[]): unknown {
    return { [Symbol.asyncIterator]: () => enter.apply(this, args) };
  }

  return kind === 'scan' ? enterWithLoop : enter;
}

async function* failingLoop(error: unknown): AsyncGenerator<never> {
  yield await Promise.reject<never>(error);
}
