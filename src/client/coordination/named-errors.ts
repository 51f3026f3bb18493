/** Adds the name of a lock, election, semaphore or queue to the errors and traces of its calls. */
import { printableMessage } from '../../base/printable.ts';
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';
import type { Call } from '../requests/call.ts';

/**
 * Traces `work` as one call, without its requests. If it fails, its error begins with the name, such as
 * `lock "nightly": …`. `waitQueue` is the lock's key prefix.
 */
export function namedCall<T>(
  call: Call,
  operation: string,
  waitQueue: string,
  work: (call: Call) => Promise<T>,
): Promise<T> {
  const named = work(call.untraced()).catch((error: unknown) => {
    throw nameThrown(waitQueue, error);
  });
  return call.driver.trace(operation, waitQueue, () => named);
}

/** Returns `error` with the name and `event` before its message, unless the message already has the name. */
export function addErrorContext(waitQueue: string, error: QuorateError, event = ''): QuorateError {
  const name = describeWaitQueue(waitQueue);
  if (error.message.includes(printableMessage(name))) return error;
  return new QuorateError(error.code, `${name}${event}: ${error.message}`, error);
}

/** Like `addErrorContext`, but returns anything other than a `QuorateError` as it is. */
export function nameThrown(waitQueue: string, thrown: unknown): unknown {
  return QuorateError.is(thrown) ? addErrorContext(waitQueue, thrown) : thrown;
}
