/** The TLS identity of a process, and the certificates that it accepts. */
import { constants } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { createSecureContext, TLSSocket } from 'node:tls';
import type { SecureContext, SecureContextOptions, SecureVersion } from 'node:tls';

/** A process's certificate, its private key and the CA's certificate, each as PEM text. */
export interface TlsKeys {
  readonly cert: string;
  readonly key: string;
  /** The certificate of the CA. Any certificate signed by this CA is accepted as proof of the name that it contains. */
  readonly ca: string;
}

/**
 * Returns the TLS options of a server. Session tickets are disabled, because a resumed session would skip the check
 * against the current certificates.
 */
export function serverTlsOptions(keys: TlsKeys, minVersion: SecureVersion): SecureContextOptions {
  return { ...keys, minVersion, secureOptions: constants.SSL_OP_NO_TICKET };
}

/** Returns the TLS context for outgoing connections to other nodes. */
export function createPeerTlsContext(keys: TlsKeys): SecureContext {
  return createSecureContext({ ...keys, minVersion: 'TLSv1.3' });
}

/** The fields of a certificate that identify its owner, as Node.js reports them. */
interface CertificateNames {
  readonly subject?: { readonly CN?: string | readonly string[] };
  readonly ext_key_usage?: readonly string[];
}

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';

/**
 * Returns the id of the node that owns the certificate. Returns null for a client certificate, which is recognized by
 * its lack of the serverAuth key usage.
 */
export function nodeIdOfCertificate({ subject, ext_key_usage: uses }: CertificateNames): string | null {
  const name = subject?.CN;
  return typeof name === 'string' && (uses === undefined || uses.includes(SERVER_AUTH)) ? name : null;
}

export type CertificateCheckResult =
  | { readonly kind: 'none' }
  /** The certificate failed verification. `fault` is OpenSSL's error code. */
  | { readonly kind: 'rejected'; readonly fault: string }
  /**
   * The certificate is signed by our CA, and was valid when the connection was opened. `node` is the id of the node
   * that owns the certificate; null for a client certificate.
   */
  | {
      readonly kind: 'valid';
      readonly name: string;
      readonly node: string | null;
      /** When the certificate expires, in milliseconds since 1970. */
      readonly endsAt: number;
      /** The serial numbers of the certificate and of its intermediate CAs. */
      readonly serials: readonly string[];
      /** Whether the CA for peers has issued it. */
      readonly isFromPeerCa: boolean;
    };

/** Returns the certificate of the request's sender. */
export function certificateOf({ socket }: Pick<IncomingMessage, 'socket'>): CertificateCheckResult {
  // Check `destroyed` first: on a closed socket `getPeerCertificate` returns null, although its type says otherwise.
  if (!(socket instanceof TLSSocket) || socket.destroyed) return { kind: 'none' };
  const certificate = socket.getPeerCertificate();
  if (Object.keys(certificate).length === 0) return { kind: 'none' };
  if (!socket.authorized) return { kind: 'rejected', fault: String(socket.authorizationError) };
  return {
    kind: 'valid',
    name: String(certificate.subject.CN),
    node: nodeIdOfCertificate(certificate),
    endsAt: Date.parse(certificate.valid_to),
    serials: [certificate.serialNumber],
    isFromPeerCa: true,
  };
}
