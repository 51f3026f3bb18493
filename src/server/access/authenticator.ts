/**
 * Authenticates nodes and clients over TLS, and provides this node's own certificate. The files are read again while
 * the ports are open, so a certificate is renewed by replacing its file.
 *
 *   nodes     need a node certificate, and may act only as the node that the certificate names
 *   clients   need a client certificate of the same CA, or an access token
 *   anyone    may request the health checks and the dashboard. Load balancers have no credentials, and the dashboard
 *             shows nothing before the user has entered a token
 */
import type { IncomingMessage } from 'node:http';
import path from 'node:path';
import type { SecureContext } from 'node:tls';
import { ANONYMOUS_GATEWAY_PATHS, ANONYMOUS_GRPC_PATHS } from '../../etcd/contract/anonymous-paths.ts';
import type { ClientPrincipal } from '../../kv/contract/principal.ts';
import { createPeerTlsContext, TlsDialler } from '../../transport/index.ts';
import type {
  AnyRequest,
  Clock,
  DialPeer,
  HttpRejection,
  TlsKeys,
  CertificateCheckResult,
} from '../../transport/index.ts';
import { addressPrincipal, certOrTokenPrincipal } from '../../wire/names/principals.ts';
import { TLS_FILES } from '../../wire/defaults.ts';
import { describeCertificateError } from '../../wire/tls-failures.ts';
import { DASHBOARD_PATHS } from '../http/dashboard-files.ts';
import { HttpTarget } from '../http/request-target.ts';
import type { AuditSink } from '../host/audit.ts';
import type { Logger } from '../host/logger.ts';
import { ExpiryWarnings } from './expiry-warnings.ts';
import { PolledFile, FilePoller } from './polled-files.ts';
import { parseNodeKeys, type TlsFileContents, type NodeKeys, readTlsFiles } from './tls-files.ts';
import { TrustedProxies } from './proxies.ts';
import { readTokens, extractToken, AccessTokens } from './tokens.ts';
import { type Credential, AuthFailureLog } from './auth-failures.ts';

const OPEN_PATHS: ReadonlySet<string> = new Set([
  '/livez',
  '/readyz',
  '/startupz',
  '/leader',
  '/health',
  '/version',
  ...ANONYMOUS_GATEWAY_PATHS,
  ...ANONYMOUS_GRPC_PATHS,
  ...DASHBOARD_PATHS,
]);

export interface AuthenticatorSettings {
  readonly id: string;
  readonly tls: string;
  readonly accessTokens: string | null;
  /** Addresses of trusted proxies, and networks in the form `10.0.0.0/8`. @default none */
  readonly trustedProxies?: readonly string[] | undefined;
}

interface LoadedKeys extends NodeKeys {
  readonly context: SecureContext;
}

export class Authenticator {
  readonly #settings: AuthenticatorSettings;
  readonly #log: Logger;
  readonly #expiryWarnings: ExpiryWarnings;
  readonly #authFailures: AuthFailureLog;
  readonly #audit: Pick<AuditSink, 'record'> | null;
  readonly #dials: TlsDialler;
  readonly #keyFiles: PolledFile<TlsFileContents, LoadedKeys>;
  readonly #tokenFile: PolledFile<string, AccessTokens>;
  readonly #poller: FilePoller;
  readonly #proxies: TrustedProxies;
  /** The earliest expiry time of all accepted client certificates, in milliseconds since 1970. */
  #earliestExpiry = Number.POSITIVE_INFINITY;

  private constructor(
    settings: AuthenticatorSettings,
    log: Logger,
    audit: Pick<AuditSink, 'record'> | null,
    keyFiles: PolledFile<TlsFileContents, LoadedKeys>,
    tokenFile: PolledFile<string, AccessTokens>,
  ) {
    this.#audit = audit;
    this.#settings = settings;
    this.#log = log;
    this.#expiryWarnings = new ExpiryWarnings(log);
    this.#authFailures = new AuthFailureLog(log);
    this.#keyFiles = keyFiles;
    this.#tokenFile = tokenFile;
    // Poll the token file before the certificate files, so that a revoked token is noticed as early as possible.
    this.#poller = new FilePoller([tokenFile, keyFiles]);
    this.#proxies = new TrustedProxies(settings.trustedProxies ?? []);
    this.#dials = new TlsDialler({
      context: () => this.#keys.context,
      verifyChain: (certificate) => this.#keys.trust.verifyChain(certificate),
    });
    this.#warnIfKeyIsWorldReadable();
  }

  /** Reads the certificates and the access tokens. Rejects with RESOURCE_UNAVAILABLE or CONFIG_INVALID. */
  static async open(
    settings: AuthenticatorSettings,
    log: Logger,
    audit: Pick<AuditSink, 'record'> | null = null,
  ): Promise<Authenticator> {
    const { id, tls, accessTokens } = settings;
    const keyFiles = await PolledFile.open(
      {
        what: 'the certificates',
        read: async () => await readTlsFiles(tls),
        textOf: ({ cert, key, ca, revoked }) => [cert, key, ca, revoked].join('\n'),
        parse: (texts) => {
          const keys = parseNodeKeys(texts, tls, id, Date.now());
          return { ...keys, context: createPeerTlsContext(keys) };
        },
      },
      log,
    );
    const tokenFile = await PolledFile.open(
      {
        what: 'the access tokens',
        read: async () => await readTokens(accessTokens),
        textOf: (text) => text,
        parse: (text) => AccessTokens.parse(text, accessTokens ?? ''),
      },
      log,
    );
    return new Authenticator(settings, log, audit, keyFiles, tokenFile);
  }

  get #keys(): LoadedKeys {
    return this.#keyFiles.value;
  }

  get keys(): TlsKeys {
    return this.#keys;
  }

  get dialPeer(): DialPeer {
    return this.#dials.dial;
  }

  /** Returns the milliseconds until the node's certificate or its CA expires. */
  readonly validMs = (): number => Math.max(0, this.#keys.endsAt - Date.now());

  /** Returns the number of requests that failed authentication, by the kind of credential that they had. */
  readonly unauthenticated = (): ReadonlyMap<Credential, number> => this.#authFailures.counts;

  /** Returns true if `host` is one of the host names in this node's certificate. */
  isOwnHost(host: string): boolean {
    return this.#keys.own.checkHost(host, { subject: 'never' }) !== undefined;
  }

  /** Returns the name of the node in the sender's certificate, or '' if the sender has no valid node certificate. */
  peerNameOf(request: Pick<IncomingMessage, 'socket'>): string {
    const certificate = this.#certificateOf(request);
    return certificate.kind === 'valid' ? (certificate.node ?? '') : '';
  }

  checkPeer(request: AnyRequest): HttpRejection | null {
    if (this.peerNameOf(request) !== '') return null;
    const certificate = this.#certificateOf(request);
    const what =
      certificate.kind === 'valid'
        ? 'a client certificate was sent'
        : describeCertificateProblem(certificate);
    return this.#reject(request, `a peer needs the certificate of its node; ${what}`);
  }

  /**
   * Returns the client's identity: the name in its certificate or, without a valid certificate, the name of its access
   * token. Returns null if the request has neither a valid certificate nor a valid token.
   */
  principalOf(request: Pick<IncomingMessage, 'headers' | 'socket'>): ClientPrincipal | null {
    const certificate = this.#clientCertificateOf(request);
    if (certificate.kind === 'valid' && certificate.node === null) {
      this.#earliestExpiry = Math.min(this.#earliestExpiry, certificate.endsAt);
      this.#expiryWarnings.warnIfExpiring(`the client ${certificate.name}`, certificate.endsAt, Date.now());
      return certOrTokenPrincipal('cert', certificate.name);
    }
    return this.tokenPrincipalOf(request);
  }

  /** Returns the principal that owns the request's access token, or null if the token is missing or unknown. */
  tokenPrincipalOf({ headers }: Pick<IncomingMessage, 'headers'>): ClientPrincipal | null {
    const token = extractToken(headers);
    const name = token === null ? null : this.#tokenFile.value.ownerOf(token);
    return name === null ? null : certOrTokenPrincipal('token', name);
  }

  /**
   * Checks an etcd login, in which the user is a token's name and the password is the token. Returns true if they
   * match. A mismatch is recorded as a failed authentication.
   */
  readonly logIn = (name: string, token: string, address: string): boolean => {
    if (this.#tokenFile.value.ownerOf(token) === name) return true;
    // Do not log the user name: the user may have typed the secret token into the name field.
    this.#recordRejection('token', address, 'an etcd client sent a wrong user or password');
    return false;
  };

  checkClient(request: AnyRequest, wants: 'response' | 'webSocket'): HttpRejection | null {
    if (this.principalOf(request) !== null) return null;
    if (wants === 'response' && OPEN_PATHS.has(new HttpTarget(request.url ?? '/').path)) return null;
    // An OPTIONS request is allowed: it is a browser's CORS preflight request, which never carries a token.
    if (wants === 'response' && request.method === 'OPTIONS') return null;
    const token = extractToken(request.headers) === null ? '' : ', and the access token is unknown';
    const certificate = this.#clientCertificateOf(request);
    const what =
      certificate.kind === 'valid'
        ? `the certificate of node ${certificate.name} is only for connections between nodes: make one for clients with quorate certs --clients NAME`
        : describeCertificateProblem(certificate);
    return this.#reject(
      request,
      `this node needs a client certificate of its CA, or an access token; ${what}${token}`,
    );
  }

  #certificateOf(request: Pick<IncomingMessage, 'socket'>): CertificateCheckResult {
    return this.#keys.trust.certificateOf(request);
  }

  /**
   * Returns the sender's certificate. Refuses a client certificate that has expired since the connection was opened. An
   * expired node certificate stays accepted until its connection closes, so that the cluster keeps working.
   */
  #clientCertificateOf(request: Pick<IncomingMessage, 'socket'>): CertificateCheckResult {
    const certificate = this.#certificateOf(request);
    const hasExpired =
      certificate.kind === 'valid' && certificate.node === null && certificate.endsAt <= Date.now();
    return hasExpired ? { kind: 'rejected', fault: 'CERT_HAS_EXPIRED' } : certificate;
  }

  #reject(request: AnyRequest, message: string): HttpRejection {
    const credential =
      extractToken(request.headers) !== null
        ? 'token'
        : this.#certificateOf(request).kind === 'none'
          ? 'none'
          : 'certificate';
    this.#recordRejection(credential, this.#proxies.addressOf(request), message);
    return { status: 401, code: 'UNAUTHENTICATED', message };
  }

  #recordRejection(credential: Credential, address: string, message: string): void {
    this.#authFailures.record(credential, address, message);
    this.#audit?.record({
      audit: 'rejected',
      principal: addressPrincipal(address),
      address,
      operation: 'connect',
      outcome: 'not-applied',
      code: 'UNAUTHENTICATED',
    });
  }

  /**
   * Polls the certificate and token files until `stop` is called. Calls `renewed` when a file has changed or a client's
   * certificate has expired, so that open connections can be authenticated again.
   */
  watch(clock: Pick<Clock, 'schedule'>, renewed: () => void): void {
    this.#logExpiryAndAuthFailures();
    this.#poller.start(clock, (changed) => {
      if (changed.has(this.#keyFiles)) {
        this.#dials.recheckCertificates();
        this.#warnIfKeyIsWorldReadable();
        this.#log.info({ validUntil: new Date(this.#keys.endsAt).toISOString() }, 'certificates reloaded');
      }
      if (changed.has(this.#tokenFile)) this.#log.info({}, 'access tokens reloaded');
      const hasExpired = this.#earliestExpiry <= Date.now();
      // If a client certificate has expired, reset `#earliestExpiry`, the earliest expiry time. `renewed()` below
      // authenticates all open connections again, and that sets the field to the next expiry time.
      if (hasExpired) this.#earliestExpiry = Number.POSITIVE_INFINITY;
      if (changed.size > 0 || hasExpired) renewed();
      this.#logExpiryAndAuthFailures();
    });
  }

  stop(): void {
    this.#poller.stop();
  }

  /** Logs a warning if this node's certificate expires soon, and a summary of failed authentications. */
  #logExpiryAndAuthFailures(): void {
    this.#expiryWarnings.warnIfExpiring('this node or its CA', this.#keys.endsAt, Date.now());
    this.#authFailures.logSummary();
  }

  /**
   * Logs a warning if every user of the machine can read the private key. This is only a warning, because Kubernetes
   * mounts secrets world-readable, and the container has no other users.
   */
  #warnIfKeyIsWorldReadable(): void {
    if (!this.#keys.isKeyWorldReadable) return;
    const file = path.join(this.#settings.tls, TLS_FILES.key);
    this.#log.warn(
      { file },
      'every user of this machine can read the private key of this node: run chmod 600 on it',
    );
  }
}

function describeCertificateProblem(
  certificate: Exclude<CertificateCheckResult, { readonly kind: 'valid' }>,
): string {
  if (certificate.kind === 'none') return 'no certificate was sent';
  return `the certificate ${describeCertificateError(certificate.fault) ?? 'is not accepted'}`;
}
