/**
 * Validates the options of SDK calls. Unknown option names are rejected, and so are `null` and conditions with
 * the value `undefined`. Otherwise a typo could turn a conditional write into an unconditional write.
 */

import { MAX_TIMER_MS } from '../../base/clock.ts';
import { isObject } from '../../base/is-object.ts';
import { findInvisibleText } from '../../base/misleading-text.ts';
import { trimFileValue } from '../../input/trim-file-value.ts';
import { encoder } from '../../wire/bytes/text-coders.ts';
import { DEFAULT_TIMEOUT_MS, MAX_TTL_MS } from '../../wire/defaults.ts';
import { invalidArgumentError } from '../../wire/errors.ts';
import { PASSWORD_TOKEN_PREFIX } from '../../wire/http/handshake.ts';
import type {
  Condition,
  RequestedReadLevel,
  RevisionFilter,
  ScanQuery,
} from '../../wire/messages/client-protocol.ts';
import { parseReadLevel } from '../../wire/messages/read-level.ts';
import { keyConditions } from '../../wire/operations/key-conditions.ts';
import { REVISION_BOUNDS, type RevisionFilterFieldName } from '../../wire/operations/revision-bounds.ts';
import type {
  ConnectOptions,
  DeleteOptions,
  KeyConditions,
  LeaseOptions,
  PutOptions,
  ReadOptions,
  RevisionBounds,
  ScanOptions,
  SequentialOption,
  TlsOptions,
  TtlOptions,
} from './options.ts';

export const CALL_OPTIONS = ['timeoutMs', 'signal'] as const;
export const READ_OPTIONS = [
  ...CALL_OPTIONS,
  'level',
  'maxStalenessMs',
  'minRevision',
  'atRevision',
] as const;

/** The names of the options that both `db.put` and a put inside a transaction accept. */
export const PUT_OPTIONS = [
  'ifAbsent',
  'ifPresent',
  'ifRevision',
  'ifVersion',
  'returnPrevious',
  'lease',
  'keepLease',
  'ttlMs',
  'keepTtl',
  'fence',
  'sequential',
] as const;
export const DELETE_OPTIONS = ['ifPresent', 'ifRevision', 'ifVersion', 'returnPrevious', 'fence'] as const;
export const RETRY_OPTIONS = ['maxAttempts', 'backoffMs', 'maxBackoffMs'] as const;
export const SCHEDULE_OPTIONS = [...RETRY_OPTIONS, 'type'] as const;
export const JOB_OPTIONS = [...SCHEDULE_OPTIONS, 'delayMs', 'runAt', 'dedupId', 'dedupMs'] as const;
export const GRANT_OPTIONS = [...CALL_OPTIONS, 'ttlMs', 'id'] as const;
export const LOCK_OPTIONS = [...CALL_OPTIONS, 'ttlMs', 'label'] as const;
export const CONNECT_OPTIONS = [
  ...CALL_OPTIONS,
  'tls',
  'accessToken',
  'user',
  'password',
  'lazy',
  'discover',
  'retry',
  'sessions',
  'clusterId',
  'clientName',
] as const;

/** The cursor of a first page, and the value of a step or comparison, which its codec checks. */
const NULLABLE_FIELDS: ReadonlySet<string> = new Set(['after', 'value']);

const BUILT_INS = 'a signal, date, promise or collection';
const CLIENT_NAME = 'quorate-js';
const MAX_NAME_LENGTH = 256;
const TOKEN_PATTERN = /^[\w-]{1,256}$/u;

/**
 * Whether a value can be the index that `Array.map` and libraries such as `p-map` pass to their callback after
 * the element, which is where a read has its options.
 */
export function isIndex(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) >= 0;
}

/**
 * Throws if a read without options, such as `tx.get`, was given some. Any other extra argument is ignored.
 */
export function checkReadHasNoOptions(extra: unknown): void {
  if (!isObject(extra) || isBuiltIn(extra)) return;
  const [name] = Object.keys(extra);
  if (name !== undefined) throw invalidArgumentError(`unknown option "${name}"; this method has no options`);
}

export function checkOptionNames(names: readonly string[], options: unknown): void {
  if (!isObject(options) || isBuiltIn(options)) {
    // Text in the place of the options of `connect` is probably a password or a token.
    const isSecret = names === CONNECT_OPTIONS && typeof options === 'string';
    const given = isObject(options) ? BUILT_INS : isSecret ? 'a string' : describeValue(options);
    throw invalidArgumentError(`options must be an object with any of ${names.join(', ')}, not ${given}`);
  }
  for (const name of Object.keys(options)) {
    if (!names.includes(name)) {
      throw invalidArgumentError(`unknown option "${name}"; allowed: ${names.join(', ')}`);
    }
    checkNotNull(options, name);
  }
}

/** A null usually comes from a missing field or a `NaN` in JSON, and must not pass as the default. */
function checkNotNull(fields: object, name: string): void {
  if (Reflect.get(fields, name) !== null || NULLABLE_FIELDS.has(name)) return;
  throw invalidArgumentError(`"${name}" must have a value or be omitted, not null`);
}

/**
 * Throws unless `given` is an object whose field names are all in `fields`. `what` is the name of the object
 * in the error message.
 */
export function checkNoUnknownFields(what: string, given: object, fields: readonly string[]): void {
  if (!isObject(given) || Array.isArray(given)) {
    throw invalidArgumentError(`${what} must be an object, not ${describeValue(given)}`);
  }
  if (isBuiltIn(given)) throw invalidArgumentError(`${what} must be an object, not ${BUILT_INS}`);
  for (const field of Object.keys(given)) {
    if (!fields.includes(field)) {
      throw invalidArgumentError(`unknown field "${field}" in ${what}; allowed: ${fields.join(', ')}`);
    }
    checkNotNull(given, field);
  }
}

export function checkSignal(signal: AbortSignal | undefined): AbortSignal | undefined {
  if (signal === undefined || isSignal(signal)) return signal;
  throw invalidArgumentError(`signal must be an AbortSignal, not ${describeValue(signal)}`);
}

/** Recognizes the objects that have no fields of their own, and so would pass as empty options. */
function isBuiltIn(value: object): boolean {
  return isSignal(value) || 'getTime' in value || 'then' in value || Symbol.iterator in value;
}

/**
 * Recognizes an AbortSignal by its properties and not with `instanceof`, since some applications use a
 * polyfill.
 */
function isSignal(value: unknown): boolean {
  return isObject(value) && 'aborted' in value && 'addEventListener' in value;
}

export function checkArray<T>(name: string, list: readonly T[]): readonly T[] {
  if (Array.isArray(list)) return list;
  throw invalidArgumentError(`${name} must be an array, not ${describeValue(list)}`);
}

/**
 * Formats a value for an error message, so that 5, 5n and "5" look different. Never throws, even for an
 * object without a `toString` method.
 */
export function describeValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'an array';
  return isObject(value) ? 'an object' : String(value);
}

export function checkTimeout(timeoutMs: number): number {
  if (typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= MAX_TIMER_MS) return timeoutMs;
  throw invalidArgumentError(
    `timeoutMs must be a positive number up to ${MAX_TIMER_MS}, not ${describeValue(timeoutMs)}`,
  );
}

export interface CheckedConnectOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly tls: string | TlsOptions | null;
  readonly accessToken: string | null;
  /** The user and the password, in the form of a token. */
  readonly login: string | null;
  readonly lazy: boolean;
  readonly discover: boolean;
  readonly retry: boolean;
  readonly sessions: boolean;
  readonly clusterId: string | null;
  readonly clientName: string;
}

/** `urlLogin` is the `NAME` or `NAME:PASSWORD` of the URL. */
export function checkConnectOptions(options: ConnectOptions, urlLogin?: string): CheckedConnectOptions {
  checkOptionNames(CONNECT_OPTIONS, options);
  const clientName = options.clientName ?? CLIENT_NAME;
  if (typeof clientName !== 'string' || clientName.length > MAX_NAME_LENGTH) {
    throw invalidArgumentError(`clientName must be a string of at most ${MAX_NAME_LENGTH} characters`);
  }
  const clusterId = options.clusterId ?? null;
  if (clusterId !== null && (typeof clusterId !== 'string' || clusterId.length > MAX_NAME_LENGTH)) {
    throw invalidArgumentError(`clusterId must be a string of at most ${MAX_NAME_LENGTH} characters`);
  }
  return {
    signal: checkSignal(options.signal),
    timeoutMs: checkTimeout(options.timeoutMs ?? DEFAULT_TIMEOUT_MS),
    // Only Node.js accepts this option, and its `connect` has checked it.
    tls: options.tls ?? null,
    accessToken: checkAccessToken(options.accessToken),
    login: checkLogin(withUrlLogin(options, urlLogin)),
    lazy: checkBoolean('lazy', options.lazy, false),
    discover: checkBoolean('discover', options.discover, true),
    retry: checkBoolean('retry', options.retry, true),
    sessions: checkBoolean('sessions', options.sessions, true),
    clusterId,
    clientName,
  };
}

/**
 * Validates the `tls` option. The object is not copied, because its getters may later return renewed
 * certificates.
 */
export function checkTls(tls: string | TlsOptions | undefined): string | TlsOptions | null {
  if (tls === undefined) return null;
  if (typeof tls === 'string') return tls;
  // A URL has no fields of its own, so it would pass as empty options.
  if (!isObject(tls) || 'href' in tls) {
    throw invalidArgumentError('tls must be the path of a directory as a string, or { ca, cert, key }');
  }
  checkOptionNames(['ca', 'cert', 'key'], tls);
  return tls;
}

/**
 * The options `user` and `accessToken` replace the login of the URL, and `password` replaces its password.
 */
function withUrlLogin(options: ConnectOptions, login: string | undefined): ConnectOptions {
  if (login === undefined || (options.user ?? options.accessToken) !== undefined) return options;
  const [user, password] = login.split(/:(.*)/su);
  return { user, password: options.password ?? password };
}

function checkLogin({ user, password, accessToken }: ConnectOptions): string | null {
  if ((user ?? password) === undefined) return null;
  if (
    typeof user !== 'string' ||
    user.includes(':') ||
    typeof password !== 'string' ||
    accessToken !== undefined
  ) {
    throw invalidArgumentError(
      'password authentication requires user (without a colon) and password, and no accessToken',
    );
  }
  const login = encoder.encode(`${user}:${password}`);
  return PASSWORD_TOKEN_PREFIX + login.toBase64({ alphabet: 'base64url', omitPadding: true });
}

/** Checks the access token. The error message omits the token, because it is a secret. */
function checkAccessToken(token: string | undefined): string | null {
  if (token === undefined) return null;
  const trimmed = typeof token === 'string' ? trimFileValue(token) : null;
  if (trimmed !== null && TOKEN_PATTERN.test(trimmed)) return trimmed;
  const problem = findInvisibleText(trimmed ?? '');
  const cause = problem === null ? '' : `, but it ${problem}`;
  throw invalidArgumentError(`accessToken must be letters, digits, dashes and underscores${cause}`);
}

export interface CheckedReadOptions {
  readonly level: RequestedReadLevel;
  readonly minRevision: number;
  /** The revision to read at; null to read the current state. */
  readonly atRevision: number | null;
}

export function checkReadOptions({
  level,
  maxStalenessMs,
  minRevision = 0,
  atRevision,
}: ReadOptions): CheckedReadOptions {
  return {
    level: parseReadLevel(level, maxStalenessMs),
    minRevision: checkInteger('minRevision', minRevision, 0),
    atRevision: checkAtRevision(atRevision),
  };
}

/**
 * Checks the option `atRevision` and returns null if it is absent. Its minimum is 1, the revision of an empty
 * store.
 */
export function checkAtRevision(atRevision: number | undefined): number | null {
  return atRevision === undefined ? null : checkInteger('atRevision', atRevision, 1);
}

export interface CheckedScanOptions extends Pick<ScanQuery, 'limit' | 'reverse' | 'keysOnly'> {
  readonly filter: RevisionFilter | undefined;
}

/** Checks the options of a scan. In the result, a `limit` of 0 means no limit. */
export function checkScanOptions({
  limit,
  reverse,
  keysOnly,
  ...bounds
}: Pick<ScanOptions, 'limit' | 'reverse' | 'keysOnly'> & RevisionBounds): CheckedScanOptions {
  return {
    filter: toRevisionFilter(bounds),
    limit: limit === undefined ? 0 : checkInteger('limit', limit, 1),
    reverse: checkBoolean('reverse', reverse, false),
    keysOnly: checkBoolean('keysOnly', keysOnly, false),
  };
}

/**
 * Converts revision bounds to a filter, in which 0 means unbounded. Returns undefined if no bound is given.
 */
export function toRevisionFilter(bounds: RevisionBounds): RevisionFilter | undefined {
  const bound = (name: RevisionFilterFieldName): number =>
    bounds[name] === undefined ? 0 : checkInteger(name, bounds[name], 1);
  if (REVISION_BOUNDS.every((name) => bounds[name] === undefined)) return undefined;
  return {
    minModRevision: bound('minModRevision'),
    maxModRevision: bound('maxModRevision'),
    minCreateRevision: bound('minCreateRevision'),
    maxCreateRevision: bound('maxCreateRevision'),
  };
}

export function toConditions(options: PutOptions & DeleteOptions): readonly Condition[] {
  checkBoolean('ifAbsent', options.ifAbsent, false);
  checkBoolean('ifPresent', options.ifPresent, false);
  if ('ifRevision' in options) checkInteger('ifRevision', options.ifRevision, 0);
  if ('ifVersion' in options) checkInteger('ifVersion', options.ifVersion, 0);
  return keyConditions(options);
}

/**
 * Converts the options `lease` and `keepLease` to the `lease` field of a put operation. The field is a lease
 * id, or `'keep'` to keep the key's current lease. It is omitted if neither option is set.
 */
function toLeaseField(options: LeaseOptions): { readonly lease?: bigint | 'keep' } {
  const keeps = checkBoolean('keepLease', options.keepLease, false);
  if (!('lease' in options)) return keeps ? { lease: 'keep' } : {};
  if (keeps) throw invalidArgumentError('lease and keepLease are mutually exclusive');
  const { lease } = options;
  return { lease: checkLeaseId('lease', isObject(lease) ? lease.id : lease) };
}

/**
 * Converts the options that say when the key of a put expires, by a lease or by a TTL, to the put's fields.
 */
export function toLifetimeFields(options: LeaseOptions & TtlOptions): {
  readonly lease?: bigint | 'keep';
  readonly ttlMs?: number | 'keep';
} {
  const leased = toLeaseField(options);
  const keeps = checkBoolean('keepTtl', options.keepTtl, false);
  if (!keeps && options.ttlMs === undefined) return leased;
  if (keeps && options.ttlMs !== undefined) {
    throw invalidArgumentError('ttlMs and keepTtl are mutually exclusive');
  }
  if (leased.lease !== undefined && !(keeps && leased.lease === 'keep')) {
    throw invalidArgumentError('a key cannot have both a lease and a TTL');
  }
  return keeps ? { ...leased, ttlMs: 'keep' } : toTtlField(options);
}

export function toTtlField({ ttlMs }: Pick<TtlOptions, 'ttlMs'>): { readonly ttlMs?: number } {
  return ttlMs === undefined ? {} : { ttlMs: checkKeyTtl(ttlMs) };
}

/** Checks the TTL of a key, and rounds it up so that the key never expires early. */
export function checkKeyTtl(ttlMs: number): number {
  if (typeof ttlMs === 'number' && ttlMs > 0 && ttlMs <= MAX_TTL_MS) return Math.ceil(ttlMs);
  throw invalidArgumentError(`ttlMs must be a positive number up to 2^40, not ${describeValue(ttlMs)}`);
}

/** Rounds a duration up to whole milliseconds, and checks that the result is at least `minMs`. */
export function checkDuration(name: string, ms: number, minMs: number): number {
  const wholeMs = typeof ms === 'number' ? Math.ceil(ms) : Number.NaN;
  if (Number.isSafeInteger(wholeMs) && wholeMs >= minMs) return wholeMs;
  throw invalidArgumentError(`${name} must be a number >= ${minMs}, not ${describeValue(ms)}`);
}

export function sequentialOptionOf(options: SequentialOption & KeyConditions): {
  readonly sequential?: true;
} {
  if (!checkBoolean('sequential', options.sequential, false)) return {};
  if (toConditions(options).length === 0) return { sequential: true };
  throw invalidArgumentError('a sequential put cannot have conditions');
}

export function checkLeaseId(name: string, value: bigint | undefined): bigint {
  const id = checkInt64(name, value);
  if (id === 0n) throw invalidArgumentError('lease ID cannot be 0');
  return id;
}

export function checkBoolean(name: string, value: boolean | undefined, fallback: boolean): boolean {
  if (value === undefined) return fallback;
  if (typeof value === 'boolean') return value;
  throw invalidArgumentError(`${name} must be a boolean, not ${describeValue(value)}`);
}

export function checkInteger(name: string, value: number | undefined, min: number): number {
  if (value !== undefined && Number.isSafeInteger(value) && value >= min) return value;
  throw invalidArgumentError(`${name} must be an integer >= ${min}, not ${describeValue(value)}`);
}

export function checkInt64(name: string, value: bigint | undefined): bigint {
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  throw invalidArgumentError(`${name} must be a 64-bit bigint, such as 1n, not ${describeValue(value)}`);
}

/** Checks the amount of an increment. A number must be an integer that it represents exactly. */
export function checkAmount(by: number | bigint): bigint {
  if (typeof by === 'bigint' ? BigInt.asIntN(64, by) === by : Number.isSafeInteger(by)) return BigInt(by);
  throw invalidArgumentError(`increment must be a safe integer or a 64-bit bigint, not ${describeValue(by)}`);
}

export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== 'function') {
    throw invalidArgumentError(`${name} must be a function, not ${describeValue(value)}`);
  }
}
