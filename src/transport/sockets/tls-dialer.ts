/**
 * Connects to other nodes over TLS, and closes connections to nodes whose certificate is no longer accepted.
 */
import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, SecureContext } from 'node:tls';

import { describeCertificateError } from '../../network/tls-failures.ts';
import { QuorateError } from '../../wire/errors.ts';
import { dial } from './dial-socket.ts';
import type { DialedSocket, DialPeer } from './frame-socket.ts';
import { nodeIdFromCertificate } from './tls-keys.ts';

export interface PeerTrust {
  /** Returns the current TLS context. Called for each new connection, because certificates may be renewed. */
  context(): SecureContext;
  /**
   * Returns null if the certificate chain is accepted now, or else OpenSSL's error code. `chain` is the
   * peer's certificate, followed by its intermediate CAs.
   */
  verifyChain(chain: readonly X509Certificate[]): string | null;
}

export class TlsDialer {
  readonly #trust: PeerTrust;
  readonly #chains = new Map<DialedSocket, readonly X509Certificate[]>();

  constructor(trust: PeerTrust) {
    this.#trust = trust;
  }

  /**
   * Connects to the node `id` over TLS. Sends no request until the peer has presented a valid certificate for
   * that id.
   */
  readonly dial: DialPeer = (address, maxFrameBytes, id) => {
    const socket = dial('wss', address, maxFrameBytes, {
      secureContext: this.#trust.context(),
      // The default depends on NODE_TLS_REJECT_UNAUTHORIZED.
      rejectUnauthorized: true,
      // Check the node id in the certificate instead of the host name, because a node may run under any host
      // name.
      checkServerIdentity: (_host, certificate) => {
        const chain = toCertificateChain(certificate);
        const rejection =
          checkNodeId(nodeIdFromCertificate(certificate), id) ?? this.#certificateError(chain);
        if (rejection === undefined) this.#chains.set(socket, chain);
        return rejection;
      },
    });
    socket.on('close', () => this.#chains.delete(socket));
    return socket;
  };

  /**
   * Closes connections whose certificate is no longer accepted. Call this after the CA or the revocation list
   * changed.
   */
  recheckCertificates(): void {
    for (const [socket, shown] of this.#chains) {
      if (this.#certificateError(shown) !== undefined) socket.terminate();
    }
  }

  #certificateError(chain: readonly X509Certificate[]): Error | undefined {
    const fault = this.#trust.verifyChain(chain);
    if (fault === null) return undefined;
    return new QuorateError(
      'UNAUTHENTICATED',
      `the node's certificate ${describeCertificateError(fault) ?? fault}`,
    );
  }
}

function checkNodeId(named: string | null, id: string): Error | undefined {
  if (named === id) return undefined;
  const whose = named === null ? 'a non-node identity' : named;
  return new QuorateError('WRONG_NODE', `the certificate was issued to ${whose}, not to ${id}`);
}

/**
 * Returns the certificate followed by its issuers. The chain ends at the root CA, which is its own issuer.
 */
function toCertificateChain(certificate: DetailedPeerCertificate | object): readonly X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (let each = certificate; 'raw' in each && Buffer.isBuffer(each.raw);) {
    chain.push(new X509Certificate(each.raw));
    const issuer: unknown = 'issuerCertificate' in each ? each.issuerCertificate : undefined;
    if (typeof issuer !== 'object' || issuer === null || issuer === each) break;
    each = issuer;
  }
  return chain;
}
