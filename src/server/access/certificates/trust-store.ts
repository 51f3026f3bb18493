/**
 * Decides which certificates come from one of our CAs and have not expired. OpenSSL checks a certificate only
 * during the handshake. This module can check an open connection again after the CA file has changed.
 */
import type { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { TLSSocket } from 'node:tls';

import { normalizeSerial } from '../../../kv/access/credentials.ts';
import { type CertificateCheckResult, certificateOf } from '../../../transport/index.ts';

/** The maximum number of certificates that are read from a peer's chain. Real chains are much shorter. */
const MAX_CHAIN_LENGTH = 10;

/**
 * OpenSSL's error code, or the serial numbers whose revocation would concern the certificate, and its kind of
 * CA.
 */
export type ChainCheck =
  { readonly fault: string } | { readonly serials: readonly string[]; readonly isFromPeerCa: boolean };

export class TrustStore {
  readonly #peerAuthorities: readonly X509Certificate[];
  readonly #authorities: readonly X509Certificate[];
  /**
   * Caches the result of the check for each connection, because all its requests have the same certificate.
   */
  readonly #checked = new WeakMap<TLSSocket, CertificateCheckResult>();

  constructor(
    peerAuthorities: readonly X509Certificate[],
    clientAuthorities: readonly X509Certificate[] = [],
  ) {
    // A root whose intermediate CA is listed too only completes that chain. Its other intermediates make no
    // peers.
    this.#peerAuthorities = peerAuthorities.filter(
      (issuer) => !peerAuthorities.some((each) => !isRootCa(each) && each.checkIssued(issuer)),
    );
    this.#authorities = [...peerAuthorities, ...clientAuthorities];
  }

  /** Returns the sender's certificate and whether it is accepted now. */
  certificateOf(request: Pick<IncomingMessage, 'socket'>): CertificateCheckResult {
    const { socket } = request;
    if (!(socket instanceof TLSSocket)) return { kind: 'none' };
    return this.#checked.getOrInsertComputed(socket, () => this.#check(socket));
  }

  #check(socket: TLSSocket): CertificateCheckResult {
    const presented = certificateOf({ socket });
    if (presented.kind !== 'valid') return presented;
    const chain = this.verifyChain(peerChainOf(socket));
    if ('fault' in chain) return { kind: 'rejected', ...chain };
    return { ...presented, ...chain, node: chain.isFromPeerCa ? presented.node : null };
  }

  /**
   * Checks a certificate chain: the peer's own certificate, followed by intermediate CAs. The nearest listed
   * CA decides whether it is from the CA for peers, so the CAs for peers and for clients may be intermediates
   * of one root.
   */
  verifyChain([own, ...between]: readonly X509Certificate[]): ChainCheck {
    const chain = own === undefined ? null : buildChain(own, between, this.#authorities);
    if (chain === null) return { fault: 'UNABLE_TO_VERIFY_LEAF_SIGNATURE' };
    if (earliestExpiryOf(chain) <= Date.now()) return { fault: 'CERT_HAS_EXPIRED' };
    const isFromPeerCa = this.#peerAuthorities.some((each) => each === chain.at(-1));
    // A listed CA for peers cannot be revoked, because no certificate could then get in to repair the
    // cluster.
    const revocable = isFromPeerCa
      ? chain.slice(0, -1)
      : chain.filter((each) => each === own || !isRootCa(each));
    return { serials: revocable.map(({ serialNumber }) => normalizeSerial(serialNumber)), isFromPeerCa };
  }
}

/**
 * Node.js returns the intermediate CAs of a connection only once, and a renewed `TrustStore` needs them
 * again.
 */
const presentedChains = new WeakMap<TLSSocket, readonly X509Certificate[]>();

function peerChainOf(socket: TLSSocket): readonly X509Certificate[] {
  const known = presentedChains.get(socket);
  if (known !== undefined) return known;
  const chain: X509Certificate[] = [];
  for (let each = socket.getPeerX509Certificate(); each !== undefined; each = each.issuerCertificate) {
    if (chain.length === MAX_CHAIN_LENGTH) break;
    chain.push(each);
  }
  presentedChains.set(socket, chain);
  return chain;
}

/** Returns the earliest expiry time of the certificates, in milliseconds since 1970. */
export function earliestExpiryOf(chain: readonly X509Certificate[]): number {
  return Math.min(...chain.map(({ validTo }) => Date.parse(validTo)));
}

/**
 * Returns the certificate chain that leads from `own`, through intermediate CAs in `between`, to one of the
 * trusted `authorities`. Returns null if there is no such chain.
 */
export function buildChain(
  own: X509Certificate,
  intermediates: readonly X509Certificate[],
  authorities: readonly X509Certificate[],
): readonly X509Certificate[] | null {
  const chain = [own];
  for (let last = own; chain.length <= intermediates.length + 1;) {
    const isIssuer = (each: X509Certificate): boolean =>
      last.checkIssued(each) && last.verify(each.publicKey);
    const authority = authorities.find(isIssuer);
    if (authority !== undefined) return [...chain, authority];
    const next = intermediates.find((each) => each.ca && isIssuer(each));
    if (next === undefined) return null;
    chain.push(next);
    last = next;
  }
  return null;
}

export function isRootCa({ subject, issuer }: X509Certificate): boolean {
  return subject === issuer;
}
