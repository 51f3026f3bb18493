/**
 * Gives the error of a failed call the stack of its caller:
 *
 *   QuorateError: connected to n1, but there is no leader
 *       at async Keyspace.get (<anonymous>)
 *       at async checkout (shop.js:12:3)
 *
 * Most errors are created by a socket event or a timer, where the caller is not on the stack, and one error
 * may fail many calls. So each public method replaces its error with a copy, at the moment when the promise
 * that the application awaits is about to reject. V8 then finds the awaiting functions by following that
 * promise (https://v8.dev/docs/stack-trace-api#async-stack-traces). A successful call captures nothing.
 */
import { isObject } from '../../base/is-object.ts';
import { QuorateError, withoutStackTrace } from '../../wire/errors.ts';

export type Method<This = unknown> = (this: This, ...args: unknown[]) => unknown;

const FRAME = '\n    at ';
/** Matches the frames of the runtime. Source map tools omit `async`, so that word cannot tell them apart. */
const RUNTIME_FRAME = /\bnode:|processTicksAndRejections|runMicrotasks/u;
/** An error from a function of the application keeps all but this many frames: the method and its caller. */
const CALLER_FRAME_COUNT = 2;

const thrownByApplication = new WeakSet<QuorateError>();

/** Makes one promise report its caller. `call` names the function that returns it. */
export function withCallerStack<T>(call: string, promise: Promise<T>): Promise<T> {
  return promise.catch(rethrowWithCaller(call));
}

/**
 * Marks what a function of the application has thrown, such as that of `transact`. The error of the enclosing
 * call then keeps the frames that show where it was thrown.
 */
export function fromApplication(thrown: unknown): unknown {
  if (QuorateError.is(thrown)) thrownByApplication.add(thrown);
  return thrown;
}

/**
 * Returns a function that makes any result of the method `call` report its caller, when the result rejects or
 * when a loop over it throws.
 */
export function callerReporter(call: string): (result: unknown) => unknown {
  const rethrow = rethrowWithCaller(call);
  return function report(result): unknown {
    if (!isObject(result)) return result;
    if ('catch' in result && isMethod(result.catch)) return result.catch(rethrow);
    // Replacing `next` on one array iterator would make V8 drop its fast paths for all of them.
    if ('next' in result && isMethod(result.next) && !(Symbol.iterator in result)) {
      const { next } = result;
      result.next = (...args: unknown[]): unknown => report(next.apply(result, args));
    }
    return result;
  };
}

function rethrowWithCaller(call: string): (error: unknown) => never {
  return (error) => {
    // Rejecting for overload must stay cheaper than serving the call.
    if (!QuorateError.is(error) || error.code === 'OVERLOADED') throw error;
    const isFromApplication = thrownByApplication.has(error);
    // A subclass is the application's own error, and cannot be copied.
    if (isFromApplication && error.constructor !== QuorateError) throw error;
    const caller = new Error(call);
    const copy = copyOf(error);
    if (isFromApplication) thrownByApplication.add(Object.assign(copy, error));
    const keptCount = isFromApplication ? Error.stackTraceLimit - CALLER_FRAME_COUNT : 0;
    // Formatting a stack takes several times as long as capturing it. If 100,000 calls failed at once, that
    // would delay the renewal of leases.
    let stack: string | undefined;
    throw Object.defineProperty(copy, 'stack', {
      configurable: true,
      get: () => (stack ??= joinStacks(error.stack ?? '', keptCount, call, caller.stack ?? '')),
      set: (value: string) => {
        stack = value;
      },
    });
  };
}

function copyOf(error: QuorateError): QuorateError {
  return withoutStackTrace(() => new QuorateError(error.code, error.message, error));
}

/**
 * Returns the message and the first `keptCount` frames of `origin`, followed by the call and the functions
 * that await it. If none does, all frames stay, because for an invalid argument they show where the call was
 * made.
 */
function joinStacks(origin: string, keptCount: number, call: string, caller: string): string {
  // The first frame is the handler that has captured the stack.
  const awaiting = framesOf(caller)
    .slice(1)
    .filter((frame) => !RUNTIME_FRAME.test(frame));
  const own = framesOf(origin).filter((frame) => !awaiting.includes(frame));
  const kept = awaiting.length === 0 ? own : own.slice(0, keptCount);
  return [origin.split(FRAME, 1)[0], ...kept, `${FRAME}async ${call} (<anonymous>)`, ...awaiting].join('');
}

function framesOf(stack: string): string[] {
  const [, ...frames] = stack.split(FRAME);
  return frames.map((frame) => FRAME + frame);
}

export function isMethod(value: unknown): value is Method {
  return typeof value === 'function';
}
