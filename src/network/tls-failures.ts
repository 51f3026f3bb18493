/**
 * Converts the TLS errors of an outgoing connection into errors that tell the user what to do. Node.js
 * identifies TLS errors by a mix of OpenSSL's codes and its own codes.
 */
import { QuorateError } from '../wire/errors.ts';

/** The message with which a node rejects a plaintext request. */
export const TLS_REQUIRED = 'this port requires TLS: connect with quorates:// or https://';
/** The message for a TLS handshake that got a plaintext response. */
export const TLS_UNSUPPORTED = 'the server does not use TLS';

/**
 * Matches the error codes for a certificate of an unknown CA. Node.js uses OpenSSL's names without
 * `X509_V_ERR_`.
 */
const UNKNOWN_ISSUER = /^(?:UNABLE_TO_|SELF_SIGNED_|DEPTH_ZERO_|CERT_UNTRUSTED$)/u;
const CERTIFICATE_FAULTS: readonly (readonly [RegExp, string])[] = [
  [/^CERT_HAS_EXPIRED$/u, 'has expired'],
  [/^CERT_NOT_YET_VALID$/u, 'is not valid yet'],
  [UNKNOWN_ISSUER, 'is not signed by the trusted CA'],
  [/^CERT_REVOKED$/u, 'has been revoked'],
  [/^INVALID_PURPOSE$/u, 'has an incompatible key usage; client certificates require client auth'],
  [/^CLIENT_CA_ONLY$/u, 'is from a CA that is trusted only for clients'],
  [/^(?:CERT_|INVALID_|PATH_LENGTH_)/u, 'is not accepted'],
];

/**
 * Describes a certificate error as a phrase that completes "the certificate …". Returns null for other error
 * codes.
 */
export function describeCertificateError(code: string): string | null {
  const found = CERTIFICATE_FAULTS.find(([codes]) => codes.test(code));
  return found === undefined ? null : `${found[1]} (${code})`;
}

/**
 * Converts a TLS error into a `QuorateError`. Returns null for other errors, which are usually network
 * failures. `isCaGiven` is false if the client has no CA certificate configured and trusts only public CAs.
 */
export function errorFromTlsFailure(error: Error, isCaGiven = true): QuorateError | null {
  if (QuorateError.is(error)) return error;
  const code = 'code' in error ? String(error.code) : '';
  if (!isCaGiven && UNKNOWN_ISSUER.test(code)) {
    const message = `the server certificate is signed by an unknown CA (${code}): pass the cluster CA certificate (ca.crt)`;
    return unauthenticatedError(message, error);
  }
  const fault = describeCertificateError(code);
  if (fault !== null) return unauthenticatedError(`the server certificate ${fault}`, error);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return unauthenticatedError(
      `the server certificate does not match the host name: ${error.message}`,
      error,
    );
  }
  if (code !== 'EPROTO' && !code.startsWith('ERR_SSL_')) return null;
  // Parse the TLS alert from the message, because the error has no field for OpenSSL's reason.
  const alert = /alert ([a-z ]+)/u.exec(error.message)?.[1];
  const message = alert === undefined ? TLS_UNSUPPORTED : `the server rejected the TLS handshake: ${alert}`;
  return new QuorateError('PROTOCOL_MISMATCH', message, { cause: error });
}

function unauthenticatedError(message: string, cause: Error): QuorateError {
  return new QuorateError('UNAUTHENTICATED', message, { cause });
}
