import { QuorateError } from '../../wire/errors.ts';
import { etcdError, GRPC, NotAppliedError, toEtcdError } from './etcd-errors.ts';

/**
 * Knows whether a call may have changed the store. A call can consist of several requests to the node, so the
 * outcome of the one that failed does not tell whether the client may repeat the call.
 */
export class CallWriteTracker {
  /** The writes that were applied, or may be. */
  #count = 0;

  /** Returns the result of a write of this call. Every write must pass through here. */
  async track<T>(write: Promise<T>): Promise<T> {
    this.#count += 1;
    try {
      return await write;
    } catch (error) {
      if (QuorateError.is(error) && error.outcome === 'not-applied') this.#count -= 1;
      throw error;
    }
  }

  /**
   * Returns the error with which the call fails. If the node could not serve it, that is `NotAppliedError`,
   * or a timeout, which tells the client that the outcome is unknown.
   */
  errorFor(error: unknown): unknown {
    if (!QuorateError.is(error) || error.outcome !== 'not-applied' || error.code === 'TIMEOUT') return error;
    const { code, message } = toEtcdError(error);
    if (code !== GRPC.UNAVAILABLE) return error;
    return this.#count === 0 ? new NotAppliedError(code, message) : etcdError('timeoutByLeader');
  }
}
