/**
 * Decides who gets in at the client port, and as which principal. If the request comes through a proxy that
 * is listed in `trustedProxies`, the principal is the client behind the proxy:
 *
 *   sender                            the principal is the first of these that is available
 *   a client                          the user of its token or password, the user of its certificate, its address
 *   a listed proxy                    the user of the token or password, the address in `X-Forwarded-For`
 *   a listed proxy without header     as for a client
 *
 * HAProxy writes the header with `option forwardfor`, nginx with `$proxy_add_x_forwarded_for`. Each proxy
 * appends the address from which it was reached. So the client is the last address that is not a listed
 * proxy; the client may have forged the addresses before that one. If all addresses in the header are listed
 * proxies, for example because a whole network is listed, the client is the first address.
 */
import type { IncomingMessage } from 'node:http';

import { PROBE_ROUTES } from '../../admin/probe-routes.ts';
import { ROUTES } from '../../admin/routes.ts';
import { findInvisibleText, findMisleadingText } from '../../base/misleading-text.ts';
import { ANONYMOUS_GATEWAY_PATHS, ANONYMOUS_GRPC_PATHS } from '../../etcd/contract/anonymous-paths.ts';
import { ETCD_ERRORS } from '../../etcd/contract/etcd-errors.ts';
import { isCertificate } from '../../kv/access/credentials.ts';
import type { AnyRequest, CertificateCheckResult, HttpRejection } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import { TLS_PROBE_TARGET } from '../../wire/http/handshake.ts';
import { anonymousIdentity, UNKNOWN_RENEWAL } from '../access/authentication/authenticator.ts';
import { CORRUPT_RULES } from '../access/authentication/node-access.ts';
import { extractToken, parsePasswordToken } from '../access/authentication/tokens.ts';
import type { AuthenticationService, ClientIdentity } from '../host/listening.ts';
import { CONSOLE_PATHS } from './http/console-files.ts';
import { CHECK_PATHS } from './http/probes.ts';
import { HttpTarget } from './http/request-target.ts';
import { TrustedProxies } from './proxies.ts';

/**
 * These need no login. Load balancers have no credentials, and the console's page shows nothing by itself.
 */
const OPEN_PATHS: ReadonlySet<string> = new Set([
  ...Object.values(ROUTES).flatMap(({ path, permission }) => (permission === 'none' ? path : [])),
  ...CHECK_PATHS.keys(),
  ...ANONYMOUS_GATEWAY_PATHS,
  ...ANONYMOUS_GRPC_PATHS,
  ...CONSOLE_PATHS,
]);

/** The health checks and `/version`. */
const PROBE_PATHS: ReadonlySet<string> = new Set([
  ...Object.values(PROBE_ROUTES).map(({ path }) => path),
  ...CHECK_PATHS.keys(),
]);

const DATA_PATH = /^\/v1\/(?:kv\/|(?:snapshot|log)(?:\?|$))/u;

/** The paths that `quorate init` asks. */
const BOOTSTRAP_PATH = /^\/v1\/(?:init|status)(?:\?|$)/u;

/** `/v1/access`, and the methods of etcd's Auth service except those that only read. */
const ACCESS_CHANGE_PATH =
  /^\/(?:v1\/access$|(?:v3(?:beta)?\/auth|etcdserverpb\.Auth)\/(?!.*(?:get|list|status)$))/iu;

/** etcd's clients log in, or log in again, when they get exactly these errors. */
const NO_ETCD_USER = etcdRejection(400, ETCD_ERRORS.userEmpty);
const INVALID_ETCD_TOKEN = etcdRejection(401, ETCD_ERRORS.invalidToken);

const NO_CERTIFICATE: CertificateCheckResult = { kind: 'none' };

type IncomingRequest = Pick<IncomingMessage, 'headers' | 'socket'>;
type Wants = 'response' | 'webSocket';

interface ClientCertificates {
  clientCertificateOf(request: IncomingRequest): CertificateCheckResult;
}

export class ClientGate {
  readonly #authenticator: AuthenticationService;
  readonly #certificates: ClientCertificates | null;
  readonly #proxies: TrustedProxies;
  /** The users of the requests that have one, for as long as their connections or streams are open. */
  readonly #users = new WeakMap<IncomingRequest, ClientIdentity>();
  /** The requests whose password was not accepted. */
  readonly #rejected = new WeakMap<IncomingRequest, HttpRejection>();
  /**
   * When the first of the accepted certificates and tokens expires or needs renewal, in milliseconds
   * since 1970.
   */
  #earliestEndMs = Infinity;

  /** `certificates` is null without TLS. `proxies` lists addresses, and networks in the form `10.0.0.0/8`. */
  constructor(
    authenticator: AuthenticationService,
    certificates: ClientCertificates | null,
    proxies: readonly string[],
  ) {
    this.#authenticator = authenticator;
    this.#certificates = certificates;
    this.#proxies = new TrustedProxies(proxies);
  }

  /**
   * Checks the password of a request. Returns null if it has none; otherwise `admit` must wait for the
   * promise.
   */
  readonly checkPassword = (request: IncomingRequest): Promise<void> | null => {
    const basic = parsePasswordToken(extractToken(request.headers));
    return basic === null ? null : this.#verifyPassword(request, basic.user, basic.password);
  };

  async #verifyPassword(request: IncomingRequest, user: string, password: string): Promise<void> {
    try {
      const identity = await this.#authenticator.identifyPassword(user, password, {
        address: this.#proxies.addressOf(request),
        connection: request.socket,
        // Node.js does not destroy the socket of an upgrade when the client closes its side.
        hasLeft: () => !request.socket.readable,
      });
      if (identity === null) this.#rejected.set(request, unauthenticated(describeWrongLogin(user, password)));
      else this.#users.set(request, identity);
    } catch (error) {
      const { code, message } = QuorateError.is(error) ? error : new QuorateError('INTERNAL', String(error));
      this.#rejected.set(request, { status: code === 'OVERLOADED' ? 429 : 503, code, message });
    }
  }

  /** Returns why a new request is rejected, or null. */
  readonly admit = (request: AnyRequest, wants: Wants): HttpRejection | null => {
    // The client only asks whether this port has TLS. That is no failed login.
    if (request.url === TLS_PROBE_TARGET) return unauthenticated('credentials are required');
    const { source } = this.#authenticator.access;
    if (source === 'runtime' || source === 'none' || isOpen(request, wants)) {
      return this.#checkLogin(request, wants);
    }
    const rejection = source === 'file' ? this.#checkLogin(request, wants) : unauthenticated(CORRUPT_RULES);
    if (rejection === null || !asksForData(request, wants)) return rejection;
    // The credential may be newer than the file. The client must try another node instead of giving up.
    return {
      status: 503,
      code: 'UNAVAILABLE',
      message: `this node is not serving yet; ${rejection.message}`,
    };
  };

  #checkLogin(request: AnyRequest, wants: Wants): HttpRejection | null {
    const rejected = this.#rejected.get(request);
    const { access, failures } = this.#authenticator;
    if (rejected !== undefined && access.needsLogin && access.state !== null) {
      return isOpen(request, wants) ? null : rejected;
    }
    const problem = this.#identify(request);
    if (problem === null || isOpen(request, wants)) return null;
    if (problem === UNKNOWN_RENEWAL) return { status: 503, code: 'UNAVAILABLE', message: problem };
    const hasToken = extractToken(request.headers) !== null;
    const hasCertificate = this.#certificateOf(request).kind !== 'none';
    if (access.state === null && (hasToken || !hasCertificate)) {
      const message = `this node accepts only client certificates until it has loaded the access rules; ${problem}`;
      return { status: 503, code: 'UNAVAILABLE', message };
    }
    const message = hasToken ? problem : this.#describeMissingLogin(problem);
    // The console asks in this way whether it must show its form. That is no failed login.
    if (!hasToken && !hasCertificate && request.url === ROUTES.permissions.path) {
      return unauthenticated(message);
    }
    failures.record(
      hasToken ? 'token' : hasCertificate ? 'certificate' : 'none',
      this.#proxies.addressOf(request),
      message,
    );
    // etcd has no words for a faulty certificate, because it rejects one in the handshake.
    if (!isForEtcd(request) || (hasCertificate && !hasToken)) return unauthenticated(message);
    return hasToken ? INVALID_ETCD_TOKEN : NO_ETCD_USER;
  }

  #describeMissingLogin(problem: string): string {
    if (this.#certificates === null) return 'a user name and password are required';
    return `this cluster requires a client certificate signed by its CA, an access token or a password; ${problem}`;
  }

  /**
   * Remembers the request's user, if it has one. Returns why it has none although a login is needed, or null.
   */
  #identify(request: IncomingRequest & Pick<AnyRequest, 'url'>): string | null {
    const token = extractToken(request.headers);
    if (token === null && this.#certificates === null && !this.#authenticator.access.needsLogin) return null;
    const identity =
      this.#users.get(request) ??
      this.#authenticator.identify({
        certificate: this.#certificateOf(request),
        token,
        isBootstrapping:
          this.#authenticator.access.source === 'none' &&
          request.headers.upgrade === undefined &&
          BOOTSTRAP_PATH.test(request.url ?? ''),
        address: this.#proxies.addressOf(request),
      });
    if (typeof identity === 'string') return identity;
    if (identity.credential !== '') this.#users.set(request, identity);
    this.#keepOpen(identity);
    return null;
  }

  /**
   * The certificate of a forwarded request belongs to the proxy, whose permissions the client must not get.
   */
  #certificateOf(request: IncomingRequest): CertificateCheckResult {
    if (this.#certificates === null || this.#proxies.isForwarded(request)) return NO_CERTIFICATE;
    return this.#certificates.clientCertificateOf(request);
  }

  /** Returns the sender of a request that `admit` has accepted. */
  callerOf(request: IncomingRequest): ClientIdentity {
    return this.#users.get(request) ?? anonymousIdentity(this.#proxies.addressOf(request));
  }

  /** Whether `admit` has accepted the request only because its path needs no login. */
  readonly isAnonymous = (request: IncomingRequest): boolean =>
    this.#authenticator.access.needsLogin && !this.#users.has(request);

  /** Returns the principal that a connection itself identifies, or null if its calls need tokens. */
  ownerOf(socket: IncomingRequest['socket']): ClientIdentity['principal'] | null {
    const connection = { socket, headers: {} };
    return this.#identify(connection) === null ? this.callerOf(connection).principal : null;
  }

  /** Returns why a request, stream or WebSocket that is still open must end, or null. */
  readonly recheck = (request: AnyRequest, wants: Wants): HttpRejection | null => {
    const identity = this.#users.get(request);
    if (!this.#authenticator.access.needsLogin || isOpen(request, wants) || changesAccess(request, wants)) {
      if (identity?.login !== undefined) this.#keepOpen(identity);
      return null;
    }
    if (identity === undefined) return unauthenticated('this cluster now requires authentication');
    const isDistrusted = isCertificate(identity.credential) && this.#certificateOf(request).kind !== 'valid';
    if (isDistrusted || !this.#authenticator.isStillValid(identity)) {
      return unauthenticated("this connection's credentials are no longer valid");
    }
    this.#keepOpen(identity);
    return null;
  };

  #keepOpen(identity: ClientIdentity): void {
    this.#earliestEndMs = Math.min(this.#earliestEndMs, this.#authenticator.keepOpen(identity));
  }

  /**
   * Returns true once after a credential has expired or needs renewal. The caller must then recheck all that
   * is open.
   */
  takeExpiry(nowMs: number): boolean {
    if (nowMs < this.#earliestEndMs) return false;
    this.#earliestEndMs = Infinity;
    return true;
  }
}

/**
 * Whether a request without an `Origin` may have an unknown `Host`. Clients of etcd and health checks use
 * names that the node cannot know, such as that of a Compose or Kubernetes service.
 */
export function acceptsAnyHost({ method, url }: { readonly method: string; readonly url: string }): boolean {
  return method === 'POST' ? isGatewayRequest({ url }) : PROBE_PATHS.has(new HttpTarget(url).path);
}

/** Returns true for a request to etcd's JSON gateway. */
export function isGatewayRequest({ url = '' }: Pick<IncomingMessage, 'url'>): boolean {
  return url.startsWith('/v3/') || url.startsWith('/v3beta/');
}

/**
 * Rejects a WebSocket at another path than `/`. Otherwise `quorate://host/orders` would connect without a
 * proxy, and its user might take the path for the name of a separate database.
 */
export function rejectUnknownPath({ url = '/' }: AnyRequest, wants: Wants): HttpRejection | null {
  if (wants === 'response' || new HttpTarget(url).path === '/') return null;
  const message =
    'a node accepts WebSockets only at /; remove the path from the URL, or let the proxy strip it';
  return { status: 404, code: 'INVALID_ARGUMENT', message };
}

/** An OPTIONS request is a browser's CORS preflight request, which never carries a token. */
function isOpen({ method, url = '/' }: AnyRequest, wants: Wants): boolean {
  return wants === 'response' && (method === 'OPTIONS' || OPEN_PATHS.has(new HttpTarget(url).path));
}

/**
 * Such a request may revoke its own credential, and must still get its response. It is checked at its place
 * in the log.
 */
function changesAccess({ method, url = '/' }: AnyRequest, wants: Wants): boolean {
  return wants === 'response' && method === 'POST' && ACCESS_CHANGE_PATH.test(new HttpTarget(url).path);
}

function asksForData(request: AnyRequest, wants: Wants): boolean {
  return wants === 'webSocket' || isForEtcd(request) || DATA_PATH.test(request.url ?? '');
}

function unauthenticated(message: string): HttpRejection {
  return { status: 401, code: 'UNAUTHENTICATED', message };
}

/** Whether the path belongs to etcd's gRPC services or to its JSON gateway. */
function isForEtcd({ url = '/' }: AnyRequest): boolean {
  return url.startsWith('/v3') || url.startsWith('/etcdserverpb.');
}

function etcdRejection(status: number, [code, message]: readonly [number, string]): HttpRejection {
  return { ...unauthenticated(message), status, body: { error: message, message, code } };
}

/** A password with such a character is still checked, because an earlier version or etcd may have stored it. */
function describeWrongLogin(user: string, password: string): string {
  const problems = { 'user name': findMisleadingText(user), password: findInvisibleText(password) };
  const causes = Object.entries(problems).flatMap(([part, problem]) =>
    problem === null ? [] : `the ${part} ${problem}`,
  );
  return ['invalid user name or password', ...causes].join('; ');
}
