/**
 * Provides this node's certificate, and checks those of peers and clients against the CA. The files are read
 * again while the ports are open, so a certificate is renewed by replacing its file. A peer needs a node
 * certificate that is not revoked, and may act only as the node that the certificate names.
 */
import type { X509Certificate } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import path from 'node:path';
import type { SecureContext } from 'node:tls';

import type { Clock } from '../../../base/clock.ts';
import type { SerialSet } from '../../../kv/access/rules.ts';
import type { CertificateCheckResult, DialPeer, TlsKeys } from '../../../transport/index.ts';
import { createPeerTlsContext, TlsDialer } from '../../../transport/index.ts';
import { TLS_FILES } from '../../../wire/defaults.ts';
import type { AuthenticatedPeer } from '../../host/listening.ts';
import type { Logger } from '../../host/logger.ts';
import { describeCertificateProblem } from '../authentication/authenticator.ts';
import { ExpiryWarnings } from './expiry-warnings.ts';
import { FilePoller, PolledFile } from './polled-files.ts';
import { type NodeKeys, parseNodeKeys, readTlsFiles, type TlsFileContents } from './tls-files.ts';
import type { ChainCheck } from './trust-store.ts';

interface LoadedKeys extends NodeKeys {
  readonly context: SecureContext;
}

type TlsRequest = Pick<IncomingMessage, 'socket'>;

export class NodeCertificates {
  readonly #dir: string;
  readonly #log: Logger;
  readonly #expiryWarnings: ExpiryWarnings;
  readonly #dials: TlsDialer;
  readonly #keyFiles: PolledFile<TlsFileContents, LoadedKeys>;
  readonly #poller: FilePoller;
  #revokedSerials: SerialSet = new Set();

  private constructor(dir: string, log: Logger, keyFiles: PolledFile<TlsFileContents, LoadedKeys>) {
    this.#dir = dir;
    this.#log = log;
    this.#expiryWarnings = new ExpiryWarnings(log);
    this.#keyFiles = keyFiles;
    this.#poller = new FilePoller([keyFiles]);
    this.#dials = new TlsDialer({
      context: () => this.#keys.context,
      verifyChain: (chain) => this.#faultOfPeerChain(chain),
    });
    this.#warnIfKeyIsWorldReadable();
  }

  /**
   * Reads the files of node `id` in the directory `tls`. Rejects with RESOURCE_UNAVAILABLE or CONFIG_INVALID.
   */
  static async open(
    { id, tls }: { readonly id: string; readonly tls: string },
    log: Logger,
  ): Promise<NodeCertificates> {
    const keyFiles = await PolledFile.open(
      {
        what: 'the certificates',
        read: async () => await readTlsFiles(tls),
        textOf: ({ cert, key, ca, clientCa }) =>
          [cert, key, ca, ...(clientCa === null ? [] : [clientCa])].join('\n'),
        parse: (texts) => {
          const keys = parseNodeKeys(texts, tls, id, Date.now());
          return { ...keys, context: createPeerTlsContext(keys) };
        },
      },
      log,
    );
    return new NodeCertificates(tls, log, keyFiles);
  }

  get #keys(): LoadedKeys {
    return this.#keyFiles.value;
  }

  /** Returns the keys of a port. Only the client port trusts the CA for clients. */
  keysOf(port: 'client' | 'peer'): TlsKeys {
    const { cert, key, ca, clientCa } = this.#keys;
    return { cert, key, ca: port === 'client' && clientCa !== null ? `${ca}\n${clientCa}` : ca };
  }

  /** See `NodeKeys.fingerprints`. */
  readonly fingerprints = (): Readonly<Record<string, string>> => this.#keys.fingerprints;

  get dialPeer(): DialPeer {
    return this.#dials.dial;
  }

  /** Returns the milliseconds until the node's certificate or its CA expires. */
  readonly validMs = (): number => Math.max(0, this.#keys.expiresAt - Date.now());

  /** Returns true if `host` is in this node's certificate, where it may have a trailing dot. */
  isOwnHost(host: string): boolean {
    return [host, `${host}.`].some(
      (name) => this.#keys.own.checkHost(name, { subject: 'never' }) !== undefined,
    );
  }

  /** Takes the revocations of the access rules, and closes the dialed connections that they concern. */
  setRevokedSerials(serials: SerialSet): void {
    const hasChanged = serials.size > 0 || this.#revokedSerials.size > 0;
    this.#revokedSerials = serials;
    if (hasChanged) this.#dials.recheckCertificates();
  }

  #isRevoked({ serials }: { readonly serials: readonly string[] }): boolean {
    return serials.some((serial) => this.#revokedSerials.has(serial));
  }

  #faultOfPeerChain(chain: readonly X509Certificate[]): string | null {
    const checked: ChainCheck = this.#keys.trust.verifyChain(chain);
    if ('fault' in checked) return checked.fault;
    if (!checked.isFromPeerCa) return 'CLIENT_CA_ONLY';
    return this.#isRevoked(checked) ? 'CERT_REVOKED' : null;
  }

  /**
   * Returns the node that the sender's certificate names, or why the sender is no peer. An expired
   * certificate stays accepted until its connection closes, so that the cluster keeps working.
   */
  identifyPeer(request: TlsRequest): AuthenticatedPeer | { readonly problem: string } {
    const certificate = this.#unrevokedCertificateOf(request);
    if (certificate.kind !== 'valid') return { problem: describeCertificateProblem(certificate) };
    if (certificate.node === null) return { problem: 'a client certificate was sent' };
    return { name: certificate.node, isMarkedAsNode: certificate.isMarkedAsNode === true };
  }

  /** Returns why the sender has no certificate that counts for `requireClientCertificate`, or null. */
  problemOfClient(request: TlsRequest): string | null {
    const certificate = this.#unrevokedCertificateOf(request);
    return certificate.kind === 'valid' ? null : describeCertificateProblem(certificate);
  }

  #unrevokedCertificateOf(request: TlsRequest): CertificateCheckResult {
    const certificate = this.#keys.trust.certificateOf(request);
    const isRevoked = certificate.kind === 'valid' && this.#isRevoked(certificate);
    return isRevoked ? { kind: 'rejected', fault: 'CERT_REVOKED' } : certificate;
  }

  /** Returns the sender's certificate. The caller checks whether it has expired or been revoked since. */
  clientCertificateOf(request: TlsRequest): CertificateCheckResult {
    const certificate = this.#keys.trust.certificateOf(request);
    if (certificate.kind === 'valid' && certificate.name !== null && certificate.isMarkedAsNode !== true) {
      this.#expiryWarnings.warnIfExpiring(
        `the client ${certificate.name}`,
        certificate.expiresAt,
        Date.now(),
      );
    }
    return certificate;
  }

  /** Polls the files until `stop` is called. Calls `renewed` when they have changed. */
  watch(clock: Pick<Clock, 'schedule'>, renewed: () => void): void {
    this.#warnIfExpiring();
    this.#poller.start(clock, (changed) => {
      if (changed.size > 0) {
        this.#dials.recheckCertificates();
        this.#warnIfKeyIsWorldReadable();
        this.#log.info({ validUntil: new Date(this.#keys.expiresAt).toISOString() }, 'certificates reloaded');
        renewed();
      }
      this.#warnIfExpiring();
    });
  }

  stop(): void {
    this.#poller.stop();
  }

  #warnIfExpiring(): void {
    this.#expiryWarnings.warnIfExpiring('this node or its CA', this.#keys.expiresAt, Date.now());
  }

  /**
   * Logs a warning if every user of the machine can read the private key. This is only a warning, because
   * Kubernetes mounts secrets world-readable, and the container has no other users.
   */
  #warnIfKeyIsWorldReadable(): void {
    if (!this.#keys.isKeyWorldReadable) return;
    const file = path.join(this.#dir, TLS_FILES.key);
    this.#log.warn({ file }, "this node's private key is world-readable: run chmod 600 on it");
  }
}
