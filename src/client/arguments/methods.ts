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
import { callerReporter, isMethod, type Method } from './caller-stack.ts';
import { checkOptionNames, checkReadHasNoOptions, isIndex } from './checked-options.ts';

/** A `generator` and a `scan` are reads that return an iterator. A `scan` runs anew for each loop. */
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
  /** Forbids the method inside `transact`, and names what to use there. */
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
export type MethodTable<T> = {
  readonly [Name in keyof T & string as T[Name] extends (...args: never) => unknown
    ? Name
    : never]: T[Name] extends (...args: infer Args) => infer Result
    ? RowOf<Required<Args>, Result> | null
    : Row;
};

/** Forbids a method inside `transact`, where nothing replaces it. */
export const NOT_IN_TRANSACT = '';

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
    const isNamed = typeof key === 'string';
    // The language calls the methods that are named by symbols, so their arguments are not checked.
    const row: Row | null = isNamed ? Reflect.get(table, key) : ['syncRead', Infinity];
    if (key === 'constructor' || row === null || !isMethod(method)) continue;
    const report = callerReporter(isNamed ? `${className}.${key}` : className);
    const entry = toEntry(method, row, report, guard);
    const signature = { name: { value: method.name }, length: { value: method.length } };
    Reflect.set(prototype, key, Object.defineProperties(entry, signature));
  }
}

function toEntry<T>(
  method: Method<T>,
  [kind, count, options, inTransact]: Row,
  report: (result: unknown) => unknown,
  guard?: TransactGuard<T>,
): Method<T> {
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
      if (inTransact !== undefined) guard?.(this, method.name, inTransact);
      return report(method.apply(this, args));
    } catch (error) {
      if (kind.startsWith('sync')) throw error;
      return report(kind.startsWith('async') ? Promise.reject(error) : failingLoop(error));
    }
  }

  function enterWithLoop(this: T, ...args: unknown[]): unknown {
    return { [Symbol.asyncIterator]: () => lazyIterator(() => Object(enter.apply(this, args))) };
  }

  return kind === 'scan' ? enterWithLoop : enter;
}

/** Calls `start` at the first step, because a stream may create its iterator outside the `transact` that reads it. */
function lazyIterator(start: () => AsyncGenerator): AsyncIterator<unknown> {
  let started: AsyncGenerator | undefined;
  return {
    next: () => (started ??= start()).next(),
    return: (value) => (started ??= failingLoop(value)).return(value),
  };
}

async function* failingLoop(reason: unknown): AsyncGenerator<never> {
  yield await Promise.reject(reason);
}
