/** The TLS identity of a process, and the certificates that it accepts. */
import { constants } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import type { SecureContext, SecureVersion, TlsOptions } from 'node:tls';
import { createSecureContext, TLSSocket } from 'node:tls';

import { NODE_CERTIFICATE_UNIT } from '../../wire/defaults.ts';

/** A process's certificate, its private key and the CA's certificate, each as PEM text. */
export interface TlsKeys {
  readonly cert: string;
  readonly key: string;
  /**
   * The certificate of the CA. Any certificate signed by this CA is accepted as proof of the name that it
   * contains.
   */
  readonly ca: string;
}

/**
 * Returns the TLS options of a server. Session tickets are disabled, because a resumed session would skip the
 * check against the current certificates.
 */
export function serverTlsOptions({
  keys,
  minVersion,
  demandsCertificate = false,
}: {
  readonly keys: TlsKeys;
  readonly minVersion: SecureVersion;
  readonly demandsCertificate?: boolean;
}): TlsOptions {
  return {
    ...keys,
    minVersion,
    rejectUnauthorized: demandsCertificate,
    secureOptions: constants.SSL_OP_NO_TICKET,
  };
}

/** Returns the TLS context for outgoing connections to other nodes. */
export function createPeerTlsContext(keys: TlsKeys): SecureContext {
  return createSecureContext({ ...keys, minVersion: 'TLSv1.3' });
}

/** The fields of a certificate that identify its owner, as Node.js reports them. */
interface CertificateNames {
  readonly subject?: { readonly CN?: string | readonly string[]; readonly OU?: string | readonly string[] };
  readonly subjectaltname?: string | undefined;
  readonly ext_key_usage?: readonly string[];
}

const SERVER_AUTH = '1.3.6.1.5.5.7.3.1';
const CLIENT_AUTH = '1.3.6.1.5.5.7.3.2';
/**
 * Node.js prints a name with unusual characters in quotes, and never with a comma. The length fits a
 * principal.
 */
const URI_NAME = /^URI:([a-z][a-z\d+.-]{0,30}:[!-~]{1,224})$/iu;

/**
 * Returns the id of the node that could own the certificate. Returns null if it does not allow `server auth`.
 * Many CAs allow that for clients too, so only the id of a member makes it a node's.
 */
export function nodeIdFromCertificate({ subject, ext_key_usage: uses }: CertificateNames): string | null {
  const name = subject?.CN;
  return typeof name === 'string' && (uses?.includes(SERVER_AUTH) ?? true) ? name : null;
}

function isMarkedAsNode({ subject }: CertificateNames): boolean {
  return subject?.OU === NODE_CERTIFICATE_UNIT;
}

/** Whether the certificate can be used for an outgoing connection. */
export function allowsClientAuth({ ext_key_usage: uses }: CertificateNames): boolean {
  return uses?.includes(CLIENT_AUTH) ?? true;
}

/**
 * Returns the common name (as in etcd, the last of several), or else the SPIFFE id, or else the first URI
 * name.
 */
function nameOfCertificate({ subject, subjectaltname = '' }: CertificateNames): string | null {
  const commonName = [subject?.CN ?? ''].flat().at(-1) ?? '';
  if (commonName !== '') return commonName;
  const uris = subjectaltname.split(', ').flatMap((each) => URI_NAME.exec(each)?.[1] ?? []);
  return uris.find((uri) => uri.startsWith('spiffe://')) ?? uris[0] ?? null;
}

export type CertificateCheckResult =
  | { readonly kind: 'none' }
  /** The certificate failed verification. `fault` is OpenSSL's error code. */
  | { readonly kind: 'rejected'; readonly fault: string }
  /** The certificate is signed by one of our CAs, and was valid when the connection was opened. */
  | {
      readonly kind: 'valid';
      /** The name of its user; null if it has neither a common name nor a URI name. */
      readonly name: string | null;
      /** See `nodeIdFromCertificate`. null unless the CA for peers has issued it. */
      readonly node: string | null;
      /** Set if `quorate certs` has made it for a node. */
      readonly isMarkedAsNode?: boolean;
      /** When the certificate expires, in milliseconds since 1970. */
      readonly expiresAt: number;
      /** The serial numbers of the certificate and of its intermediate CAs. */
      readonly serials: readonly string[];
      /** Whether the CA for peers has issued it. */
      readonly isFromPeerCa: boolean;
    };

/**
 * Returns the certificate of the request's sender, as OpenSSL has checked it. OpenSSL does not tell which of
 * the trusted CAs has issued it; server/access/certificates/trust-store.ts finds that out.
 */
export function certificateOf({ socket }: Pick<IncomingMessage, 'socket'>): CertificateCheckResult {
  // Check `destroyed` first: on a closed socket `getPeerCertificate` returns null, although its type says
  // otherwise.
  if (!(socket instanceof TLSSocket) || socket.destroyed) return { kind: 'none' };
  const certificate = socket.getPeerCertificate();
  if (Object.keys(certificate).length === 0) return { kind: 'none' };
  if (!socket.authorized) return { kind: 'rejected', fault: String(socket.authorizationError) };
  return {
    kind: 'valid',
    name: nameOfCertificate(certificate),
    node: nodeIdFromCertificate(certificate),
    isMarkedAsNode: isMarkedAsNode(certificate),
    expiresAt: Date.parse(certificate.valid_to),
    serials: [certificate.serialNumber],
    isFromPeerCa: false,
  };
}
