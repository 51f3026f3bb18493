/** Adds the name of a lock, election, semaphore or queue to the errors of the requests that implement it. */
import { QuorateError } from '../../wire/errors.ts';
import { describeWaitQueue } from '../../wire/keys/wait-queue-keys.ts';

/** If `work` fails, its error begins with the name, such as `lock "nightly": …`. `waitQueue` is the lock's key prefix. */
export async function withErrorContext<T>(waitQueue: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw QuorateError.is(error) ? addErrorContext(waitQueue, error) : error;
  }
}

/** Returns `error` with the name and `event` before its message, unless the message already has the name. */
export function addErrorContext(waitQueue: string, error: QuorateError, event = ''): QuorateError {
  const name = describeWaitQueue(waitQueue);
  if (error.message.includes(name)) return error;
  const { code, message, outcome, details, cause } = error;
  return new QuorateError(code, `${name}${event}: ${message}`, { outcome, details, cause });
}
