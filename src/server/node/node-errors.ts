/**
 * Builds the error that a node reports to the application that started it, when the node stops because of a
 * failure.
 */
import { errorWithHint, QuorateError, wrapError } from '../../wire/errors.ts';
import { formatEndpoint } from '../../wire/names/endpoints.ts';
import type { NodeSettings } from '../config/settings.ts';
import { newCertificatesHint } from '../config/start-hints.ts';
import type { Logger } from '../host/logger.ts';

/** Returns the reason for a failure as a QuorateError. */
export function asQuorateError(cause: unknown): QuorateError {
  if (QuorateError.is(cause)) return cause;
  return wrapError('INTERNAL', 'the node stopped', cause);
}

/** Converts an exception from the node's event loop into the error with which the node stops. */
export function toLoopError(error: unknown): QuorateError {
  // A QuorateError from the event loop is an I/O failure, such as a failed read of a value that was moved to
  // disk. Return it unchanged; only other errors are reported as bugs.
  if (QuorateError.is(error)) return error;
  return wrapError('INTERNAL', 'the node stopped due to a bug in Quorate', error);
}

/**
 * Returns the error with which open requests fail when the runtime stops. `behind` means that the node is
 * about to restart its runtime from a snapshot that it has received.
 */
export function interruptionError(cause: 'stopping' | 'behind'): QuorateError {
  if (cause === 'stopping') return new QuorateError('SHUTTING_DOWN', 'the node is stopping');
  return new QuorateError('NO_QUORUM', 'the node is installing a snapshot to catch up; try again');
}

/**
 * Returns a function that logs an exception which has failed a request. It skips repeats, which a client can
 * cause.
 */
export function createInternalErrorLogger(logger: Logger): (error: unknown) => void {
  let last = '';
  return (error) => {
    if (String(error) === last) return;
    last = String(error);
    logger.error(
      { code: 'INTERNAL', err: error },
      'a request failed due to a bug in Quorate; the node is still running',
    );
  };
}

/**
 * The error of a node without TLS in a cluster that uses it. Any process could ask its peer port for the
 * data.
 */
export function missingTlsError({ id, peers }: Pick<NodeSettings, 'id' | 'peers'>): QuorateError {
  const members = peers.map((peer) => `${peer.id}=${formatEndpoint(peer.address)}`).join();
  const hint =
    "start it with --tls DIR and a certificate from the cluster's CA. With --insecure instead, only " +
    `clients that already have a password can log in.\n${newCertificatesHint(id, members)}`;
  return errorWithHint('CONFIG_INVALID', 'this cluster uses TLS, but TLS is disabled on this node', hint);
}
