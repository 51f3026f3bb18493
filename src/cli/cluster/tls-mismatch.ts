/** Recognizes a node that uses TLS while this client does not, or the reverse. */
import { requestFailureKind } from '../../admin/failures.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { TLS_REQUIRED, TLS_UNSUPPORTED } from '../../network/tls-failures.ts';
import { QuorateError } from '../../wire/errors.ts';
import { nodeClient } from './node-client.ts';

/**
 * Whether a request failed with `error` because the node at `client` responds in the other protocol.
 *
 * A TLS handshake fails alike with any plaintext server, such as a proxy whose node is down. So a plaintext
 * request must confirm that a node responds. It has no credentials, and the status that it returns is
 * discarded, because anyone could forge it.
 */
export async function isTlsMismatch(
  error: QuorateError,
  client: string,
  timeoutMs: number,
): Promise<boolean> {
  if (error.message !== TLS_UNSUPPORTED) return error.message === TLS_REQUIRED;
  try {
    await nodeClient({ endpoints: client }).call('status', {}, { node: client, timeoutMs });
    return true;
  } catch (failure) {
    return QuorateError.is(failure) && requestFailureKind(failure) === null && !isProxyError(failure);
  }
}
