/** Connects to other nodes over TLS, and closes connections to nodes whose certificate is no longer accepted. */
import { X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, SecureContext } from 'node:tls';
import { QuorateError } from '../../wire/errors.ts';
import { certificateFault } from '../../wire/tls-failures.ts';
import { dial } from './dial-socket.ts';
import type { DialledSocket, DialPeer } from './frame-socket.ts';
import { nodeNamed } from './keys.ts';

export interface PeerTrust {
  /** Returns the current TLS context. Called for each new connection, because certificates may be renewed. */
  context(): SecureContext;
  /**
   * Returns null if the certificate chain is accepted now, or else OpenSSL's error code. `shown` is the peer's
   * certificate, followed by its intermediate CAs.
   */
  faultOf(shown: readonly X509Certificate[]): string | null;
}

export class SecureDials {
  readonly #trust: PeerTrust;
  readonly #shown = new Map<DialledSocket, readonly X509Certificate[]>();

  constructor(trust: PeerTrust) {
    this.#trust = trust;
  }

  /**
   * Connects to the node `id` over TLS. Sends no request until the peer has presented a valid certificate for that id.
   */
  readonly dial: DialPeer = (address, frameBytesMax, id) => {
    const socket = dial('wss', address, frameBytesMax, {
      secureContext: this.#trust.context(),
      // Check the node id in the certificate instead of the host name, because a node may run under any host name.
      checkServerIdentity: (_host, certificate) => {
        const shown = chainFrom(certificate);
        const refusal = otherNode(nodeNamed(certificate), id) ?? this.#refusal(shown);
        if (refusal === undefined) this.#shown.set(socket, shown);
        return refusal;
      },
    });
    socket.on('close', () => this.#shown.delete(socket));
    return socket;
  };

  /**
   * Closes connections whose certificate is no longer accepted. Call this after the CA or the revocation list changed.
   */
  renew(): void {
    for (const [socket, shown] of this.#shown) if (this.#refusal(shown) !== undefined) socket.terminate();
  }

  #refusal(shown: readonly X509Certificate[]): Error | undefined {
    const fault = this.#trust.faultOf(shown);
    if (fault === null) return undefined;
    return new QuorateError('UNAUTHENTICATED', `the node's certificate ${certificateFault(fault) ?? fault}`);
  }
}

function otherNode(named: string | null, id: string): Error | undefined {
  if (named === id) return undefined;
  const whose = named === null ? 'no node' : named;
  return new QuorateError('WRONG_NODE', `the certificate is that of ${whose}, not of ${id}`);
}

/** Returns the certificate followed by its issuers. The chain ends at the root CA, which is its own issuer. */
function chainFrom(certificate: DetailedPeerCertificate | object): readonly X509Certificate[] {
  const chain: X509Certificate[] = [];
  for (let each = certificate; 'raw' in each && Buffer.isBuffer(each.raw); ) {
    chain.push(new X509Certificate(each.raw));
    const issuer: unknown = 'issuerCertificate' in each ? each.issuerCertificate : undefined;
    if (typeof issuer !== 'object' || issuer === null || issuer === each) break;
    each = issuer;
  }
  return chain;
}
