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
import { OPEN_GATEWAY_PATHS, OPEN_GRPC_PATHS } from '../../etcd/contract/open-paths.ts';
import type { ClientCaller } from '../../kv/contract/caller.ts';
import { peerContext, SecureDials } from '../../transport/index.ts';
import type { AnyRequest, Clock, DialPeer, HttpRefusal, Keys, Shown } from '../../transport/index.ts';
import { callerAt, callerNamed } from '../../wire/names/callers.ts';
import { TLS_FILES } from '../../wire/defaults.ts';
import { certificateFault } from '../../wire/tls-failures.ts';
import { DASHBOARD_PATHS } from '../http/dashboard-files.ts';
import { HttpTarget } from '../http/target.ts';
import type { Audit } from '../contract/audit.ts';
import type { Logger } from '../contract/logger.ts';
import { EndingCertificates } from './expiry-warnings.ts';
import { FollowedFile, RegularLooks } from './followed-files.ts';
import { checkedKeys, type KeyTexts, type NodeKeys, readKeyTexts } from './key-files.ts';
import { Proxies } from './proxies.ts';
import { readTokens, tokenIn, Tokens } from './tokens.ts';
import { type Credential, Unauthenticated } from './unauthenticated.ts';

const OPEN_PATHS: ReadonlySet<string> = new Set([
  '/livez',
  '/readyz',
  '/startupz',
  '/leader',
  '/health',
  '/version',
  ...OPEN_GATEWAY_PATHS,
  ...OPEN_GRPC_PATHS,
  ...DASHBOARD_PATHS,
]);

export interface AccessSettings {
  readonly id: string;
  readonly tls: string;
  readonly accessTokens: string | null;
  /** Addresses of trusted proxies, and networks in the form `10.0.0.0/8`. @default none */
  readonly trustedProxies?: readonly string[] | undefined;
}

interface KeysInUse extends NodeKeys {
  readonly context: SecureContext;
}

export class Access {
  readonly #settings: AccessSettings;
  readonly #log: Logger;
  readonly #ending: EndingCertificates;
  readonly #unauthenticated: Unauthenticated;
  readonly #audit: Pick<Audit, 'record'> | null;
  readonly #dials: SecureDials;
  readonly #keyFiles: FollowedFile<KeyTexts, KeysInUse>;
  readonly #tokenFile: FollowedFile<string, Tokens>;
  readonly #looks: RegularLooks;
  readonly #proxies: Proxies;
  /** The earliest expiry time of all accepted client certificates, in milliseconds since 1970. */
  #firstEndsAt = Number.POSITIVE_INFINITY;

  private constructor(
    settings: AccessSettings,
    log: Logger,
    audit: Pick<Audit, 'record'> | null,
    keyFiles: FollowedFile<KeyTexts, KeysInUse>,
    tokenFile: FollowedFile<string, Tokens>,
  ) {
    this.#audit = audit;
    this.#settings = settings;
    this.#log = log;
    this.#ending = new EndingCertificates(log);
    this.#unauthenticated = new Unauthenticated(log);
    this.#keyFiles = keyFiles;
    this.#tokenFile = tokenFile;
    // Poll the token file before the certificate files, so that a revoked token is noticed as early as possible.
    this.#looks = new RegularLooks([tokenFile, keyFiles]);
    this.#proxies = new Proxies(settings.trustedProxies ?? []);
    this.#dials = new SecureDials({
      context: () => this.#keys.context,
      faultOf: (shown) => this.#keys.trust.faultOf(shown),
    });
    this.#warnOfPublicKey();
  }

  /** Reads the certificates and the access tokens. Rejects with RESOURCE_UNAVAILABLE or CONFIG_INVALID. */
  static async open(
    settings: AccessSettings,
    log: Logger,
    audit: Pick<Audit, 'record'> | null = null,
  ): Promise<Access> {
    const { id, tls, accessTokens } = settings;
    const keyFiles = await FollowedFile.open(
      {
        what: 'the certificates',
        read: async () => await readKeyTexts(tls),
        textOf: ({ cert, key, ca, revoked }) => [cert, key, ca, revoked].join('\n'),
        parse: (texts) => {
          const keys = checkedKeys(texts, tls, id, Date.now());
          return { ...keys, context: peerContext(keys) };
        },
      },
      log,
    );
    const tokenFile = await FollowedFile.open(
      {
        what: 'the access tokens',
        read: async () => await readTokens(accessTokens),
        textOf: (text) => text,
        parse: (text) => Tokens.parse(text, accessTokens ?? ''),
      },
      log,
    );
    return new Access(settings, log, audit, keyFiles, tokenFile);
  }

  get #keys(): KeysInUse {
    return this.#keyFiles.value;
  }

  get keys(): Keys {
    return this.#keys;
  }

  get dialPeer(): DialPeer {
    return this.#dials.dial;
  }

  /** Returns the milliseconds until the node's certificate or its CA expires. */
  readonly validMs = (): number => Math.max(0, this.#keys.endsAt - Date.now());

  /** Returns the number of requests that failed authentication, by the kind of credential that they had. */
  readonly unauthenticated = (): ReadonlyMap<Credential, number> => this.#unauthenticated.counts;

  /** Returns true if `host` is one of the host names in this node's certificate. */
  isOwnHost(host: string): boolean {
    return this.#keys.own.checkHost(host, { subject: 'never' }) !== undefined;
  }

  /** Returns the name of the node in the sender's certificate, or '' if the sender has no valid node certificate. */
  peerOf(request: Pick<IncomingMessage, 'socket'>): string {
    const shown = this.#certificateOf(request);
    return shown.kind === 'valid' ? (shown.node ?? '') : '';
  }

  refusalOfPeer(request: AnyRequest): HttpRefusal | null {
    if (this.peerOf(request) !== '') return null;
    const shown = this.#certificateOf(request);
    const what = shown.kind === 'valid' ? 'a client certificate was sent' : whatWasShown(shown);
    return this.#refuse(request, `a peer needs the certificate of its node; ${what}`);
  }

  /**
   * Returns the client's identity: the name in its certificate or, without a valid certificate, the name of its access
   * token. Returns null if the request has neither a valid certificate nor a valid token.
   */
  callerOf(request: Pick<IncomingMessage, 'headers' | 'socket'>): ClientCaller | null {
    const shown = this.#clientCertificateOf(request);
    if (shown.kind === 'valid' && shown.node === null) {
      this.#firstEndsAt = Math.min(this.#firstEndsAt, shown.endsAt);
      this.#ending.look(`the client ${shown.name}`, shown.endsAt, Date.now());
      return callerNamed('cert', shown.name);
    }
    return this.holderOf(request);
  }

  /** Returns the caller that owns the request's access token, or null if the token is missing or unknown. */
  holderOf({ headers }: Pick<IncomingMessage, 'headers'>): ClientCaller | null {
    const token = tokenIn(headers);
    const name = token === null ? null : this.#tokenFile.value.holderOf(token);
    return name === null ? null : callerNamed('token', name);
  }

  /**
   * Checks an etcd login, in which the user is a token's name and the password is the token. Returns true if they
   * match. A mismatch is recorded as a failed authentication.
   */
  readonly logIn = (name: string, token: string, address: string): boolean => {
    if (this.#tokenFile.value.holderOf(token) === name) return true;
    // Do not log the user name: the user may have typed the secret token into the name field.
    this.#recordRefusal('token', address, 'an etcd client sent a wrong user or password');
    return false;
  };

  refusalOfClient(request: AnyRequest, wants: 'answer' | 'webSocket'): HttpRefusal | null {
    if (this.callerOf(request) !== null) return null;
    if (wants === 'answer' && OPEN_PATHS.has(new HttpTarget(request.url ?? '/').path)) return null;
    // An OPTIONS request is allowed: it is a browser's CORS preflight request, which never carries a token.
    if (wants === 'answer' && request.method === 'OPTIONS') return null;
    const token = tokenIn(request.headers) === null ? '' : ', and the access token is unknown';
    const shown = this.#clientCertificateOf(request);
    const what =
      shown.kind === 'valid'
        ? `the certificate of node ${shown.name} is only for connections between nodes: make one for clients with quorate certs --clients NAME`
        : whatWasShown(shown);
    return this.#refuse(
      request,
      `this node needs a client certificate of its CA, or an access token; ${what}${token}`,
    );
  }

  #certificateOf(request: Pick<IncomingMessage, 'socket'>): Shown {
    return this.#keys.trust.certificateOf(request);
  }

  /**
   * Returns the sender's certificate. Refuses a client certificate that has expired since the connection was opened. An
   * expired node certificate stays accepted until its connection closes, so that the cluster keeps working.
   */
  #clientCertificateOf(request: Pick<IncomingMessage, 'socket'>): Shown {
    const shown = this.#certificateOf(request);
    const hasEnded = shown.kind === 'valid' && shown.node === null && shown.endsAt <= Date.now();
    return hasEnded ? { kind: 'refused', fault: 'CERT_HAS_EXPIRED' } : shown;
  }

  #refuse(request: AnyRequest, message: string): HttpRefusal {
    const credential =
      tokenIn(request.headers) !== null
        ? 'token'
        : this.#certificateOf(request).kind === 'none'
          ? 'none'
          : 'certificate';
    this.#recordRefusal(credential, this.#proxies.addressOf(request), message);
    return { status: 401, code: 'UNAUTHENTICATED', message };
  }

  #recordRefusal(credential: Credential, address: string, message: string): void {
    this.#unauthenticated.take(credential, address, message);
    this.#audit?.record({
      audit: 'refused',
      caller: callerAt(address),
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
  follow(clock: Pick<Clock, 'schedule'>, renewed: () => void): void {
    this.#tellOperators();
    this.#looks.follow(clock, (changed) => {
      if (changed.has(this.#keyFiles)) {
        this.#dials.renew();
        this.#warnOfPublicKey();
        this.#log.info({ validUntil: new Date(this.#keys.endsAt).toISOString() }, 'certificates reloaded');
      }
      if (changed.has(this.#tokenFile)) this.#log.info({}, 'access tokens reloaded');
      const hasEnded = this.#firstEndsAt <= Date.now();
      // If a client certificate has expired, reset `#firstEndsAt`, the earliest expiry time. `renewed()` below
      // authenticates all open connections again, and that sets the field to the next expiry time.
      if (hasEnded) this.#firstEndsAt = Number.POSITIVE_INFINITY;
      if (changed.size > 0 || hasEnded) renewed();
      this.#tellOperators();
    });
  }

  stop(): void {
    this.#looks.stop();
  }

  /** Logs a warning if this node's certificate expires soon, and a summary of failed authentications. */
  #tellOperators(): void {
    this.#ending.look('this node or its CA', this.#keys.endsAt, Date.now());
    this.#unauthenticated.look();
  }

  /**
   * Logs a warning if every user of the machine can read the private key. This is only a warning, because Kubernetes
   * mounts secrets world-readable, and the container has no other users.
   */
  #warnOfPublicKey(): void {
    if (!this.#keys.isKeyPublic) return;
    const file = path.join(this.#settings.tls, TLS_FILES.key);
    this.#log.warn(
      { file },
      'every user of this machine can read the private key of this node: run chmod 600 on it',
    );
  }
}

function whatWasShown(shown: Exclude<Shown, { readonly kind: 'valid' }>): string {
  if (shown.kind === 'none') return 'no certificate was sent';
  return `the certificate ${certificateFault(shown.fault) ?? 'is not accepted'}`;
}
