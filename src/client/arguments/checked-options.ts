/**
 * Validates the options of SDK calls. Unknown option names are refused, and so are conditions with the value
 * `undefined`. Without these checks, a typo could turn a conditional write into an unconditional write.
 */
import type {
  Condition,
  RevisionFilter,
  ScanQuery,
  WantedLevel,
} from '../../wire/messages/client-protocol.ts';
import { DEFAULT_TIMEOUT_MS } from '../../wire/defaults.ts';
import { QuorateError } from '../../wire/errors.ts';
import { wantedLevel } from '../../wire/messages/read-level.ts';
import { REVISION_BOUNDS, type RevisionBound } from '../../wire/operations/revision-bounds.ts';
import type {
  CallOptions,
  ConnectOptions,
  DeleteOptions,
  KeyConditions,
  LeaseChoice,
  PutOptions,
  ReadOptions,
  RevisionBounds,
  ScanOptions,
  TicketChoice,
  TlsOptions,
} from './options.ts';

const CALL = ['timeoutMs', 'signal'] as const;
const READ = [...CALL, 'level', 'maxStalenessMs', 'minRevision', 'atRevision'] as const;

/** The names of the options that both `db.put` and a put inside a transaction accept. */
export const PUT = [
  'ifAbsent',
  'ifPresent',
  'ifRevision',
  'ifVersion',
  'returnPrevious',
  'lease',
  'keepLease',
  'fence',
  'ticket',
] as const;
export const DELETE = ['ifPresent', 'ifRevision', 'ifVersion', 'returnPrevious', 'fence'] as const;

const NAMES = {
  call: new Set<string>(CALL),
  read: new Set<string>(READ),
  scan: new Set<string>([...READ, ...REVISION_BOUNDS, 'limit', 'reverse', 'keysOnly']),
  count: new Set<string>([...READ, ...REVISION_BOUNDS]),
  put: new Set<string>([...CALL, ...PUT]),
  increment: new Set<string>([...CALL, 'fence']),
  grant: new Set<string>([...CALL, 'ttlMs', 'id']),
  delete: new Set<string>([...CALL, ...DELETE]),
  hold: new Set<string>([...CALL, 'ttlMs', 'who']),
  campaign: new Set<string>([...CALL, 'ttlMs']),
  watch: new Set<string>([...CALL, 'from', 'filter', 'previous', 'progress']),
  cache: new Set<string>([...CALL, 'confirmMs']),
  transact: new Set<string>([...CALL, 'attemptsMax', 'fence']),
  connect: new Set<string>([
    ...CALL,
    'tls',
    'accessToken',
    'lazy',
    'discover',
    'retry',
    'sessions',
    'clusterId',
    'clientName',
  ]),
  tls: new Set<string>(['ca', 'cert', 'key']),
} as const;

export const TIMEOUT_MS_MAX = 2 ** 31 - 1;
const CLIENT_NAME = 'quorate-js';
const NAME_LENGTH_MAX = 256;
const TOKEN = /^[\w-]{1,256}$/u;

export function checkNames(kind: keyof typeof NAMES, options: object): void {
  checkIsObject(options, kind);
  for (const name of Object.keys(options)) {
    if (!NAMES[kind].has(name)) {
      throw invalid(`unknown option "${name}"; allowed: ${[...NAMES[kind]].join(', ')}`);
    }
  }
}

/**
 * Throws unless `options` is an object. If `kind` is given, the error message lists the valid option names for that
 * kind of call.
 */
function checkIsObject(options: unknown, kind: keyof typeof NAMES | null): void {
  if (typeof options === 'object' && options !== null) return;
  const like = kind === null ? 'such as { timeoutMs: 1000 }' : `with any of ${[...NAMES[kind]].join(', ')}`;
  throw invalid(`options are an object ${like}, not ${shown(options)}`);
}

/**
 * Throws unless `given` is an object whose field names are all in `fields`. `what` is the name of the object in the
 * error message.
 */
export function checkFields(what: string, given: object, fields: readonly string[]): void {
  if (typeof given !== 'object' || given === null || Array.isArray(given)) {
    throw invalid(`${what} is an object, not ${shown(given)}`);
  }
  for (const field of Object.keys(given)) {
    if (!fields.includes(field)) throw invalid(`${what} has no "${field}"; allowed: ${fields.join(', ')}`);
  }
}

export function callLimits(options: CallOptions, defaultTimeoutMs: number): CallLimits {
  checkIsObject(options, null);
  const { timeoutMs = defaultTimeoutMs, signal } = options;
  if (signal !== undefined && !isSignal(signal))
    throw invalid(`signal is an AbortSignal, not ${shown(signal)}`);
  return { timeoutMs: timeoutOf(timeoutMs), signal };
}

/** Recognizes an AbortSignal by its properties and not with `instanceof`, since some programs use a polyfill. */
function isSignal(value: unknown): boolean {
  return typeof value === 'object' && value !== null && 'aborted' in value && 'addEventListener' in value;
}

export function listOf<T>(name: string, list: readonly T[]): readonly T[] {
  if (Array.isArray(list)) return list;
  throw invalid(`${name} is a list, not ${shown(list)}`);
}

/**
 * Formats a value for an error message, so that 5, 5n and "5" look different. Never throws, even for an object without
 * a `toString` method.
 */
export function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value);
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return 'a list';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}

function timeoutOf(timeoutMs: number): number {
  if (typeof timeoutMs === 'number' && timeoutMs > 0 && timeoutMs <= TIMEOUT_MS_MAX) return timeoutMs;
  throw invalid(`timeoutMs is a number above 0, at most ${TIMEOUT_MS_MAX}, not ${shown(timeoutMs)}`);
}

export interface CheckedConnectOptions {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
  readonly tls: string | TlsOptions | null;
  readonly accessToken: string | null;
  readonly lazy: boolean;
  readonly discover: boolean;
  readonly retry: boolean;
  readonly sessions: boolean;
  readonly clusterId: string | null;
  readonly clientName: string;
}

export function connectOptions(options: ConnectOptions): CheckedConnectOptions {
  checkNames('connect', options);
  const clientName = options.clientName ?? CLIENT_NAME;
  if (typeof clientName !== 'string' || clientName.length > NAME_LENGTH_MAX) {
    throw invalid(`clientName must be a string of at most ${NAME_LENGTH_MAX} characters`);
  }
  const clusterId = options.clusterId ?? null;
  if (clusterId !== null && (typeof clusterId !== 'string' || clusterId.length > NAME_LENGTH_MAX)) {
    throw invalid(`clusterId must be a string of at most ${NAME_LENGTH_MAX} characters`);
  }
  return {
    ...callLimits(options, DEFAULT_TIMEOUT_MS),
    tls: tlsOf(options.tls),
    accessToken: tokenOf(options.accessToken),
    lazy: flag('lazy', options.lazy, false),
    discover: flag('discover', options.discover, true),
    retry: flag('retry', options.retry, true),
    sessions: flag('sessions', options.sessions, true),
    clusterId,
    clientName,
  };
}

/** Validates the `tls` option. The object is not copied, because its getters may later return renewed certificates. */
function tlsOf(tls: string | TlsOptions | undefined): string | TlsOptions | null {
  if (tls === undefined) return null;
  if (typeof tls === 'string') return tls;
  checkNames('tls', tls);
  return tls;
}

/** Checks the access token. The error message omits the token, because it is a secret. */
function tokenOf(token: string | undefined): string | null {
  if (token === undefined) return null;
  if (typeof token === 'string' && TOKEN.test(token)) return token;
  throw invalid('accessToken must be letters, digits, dashes and underscores');
}

export interface ReadTerms {
  readonly level: WantedLevel;
  readonly minRevision: number;
  /** The revision to read at; null to read the current state. */
  readonly atRevision: number | null;
}

export function readTerms({ level, maxStalenessMs, minRevision = 0, atRevision }: ReadOptions): ReadTerms {
  return {
    level: wantedLevel(level, maxStalenessMs),
    minRevision: wholeNumber('minRevision', minRevision, 0),
    atRevision: revisionTerm(atRevision),
  };
}

/**
 * Checks the option `atRevision` and returns null if it is absent. Its minimum is 1, the revision of an empty store.
 */
export function revisionTerm(atRevision: number | undefined): number | null {
  return atRevision === undefined ? null : wholeNumber('atRevision', atRevision, 1);
}

export interface ScanTerms extends Pick<ScanQuery, 'limit' | 'reverse' | 'keysOnly'> {
  readonly filter: RevisionFilter | undefined;
}

/** Checks the options of a scan. In the result, a `limit` of 0 means no limit. */
export function scanTerms({
  limit,
  reverse,
  keysOnly,
  ...bounds
}: Pick<ScanOptions, 'limit' | 'reverse' | 'keysOnly'> & RevisionBounds): ScanTerms {
  return {
    filter: filterOf(bounds),
    limit: limit === undefined ? 0 : wholeNumber('limit', limit, 1),
    reverse: flag('reverse', reverse, false),
    keysOnly: flag('keysOnly', keysOnly, false),
  };
}

/** Converts revision bounds to a filter, in which 0 means unbounded. Returns undefined if no bound is given. */
export function filterOf(bounds: RevisionBounds): RevisionFilter | undefined {
  const bound = (name: RevisionBound): number =>
    bounds[name] === undefined ? 0 : wholeNumber(name, bounds[name], 1);
  if (REVISION_BOUNDS.every((name) => bounds[name] === undefined)) return undefined;
  return {
    minModRevision: bound('minModRevision'),
    maxModRevision: bound('maxModRevision'),
    minCreateRevision: bound('minCreateRevision'),
    maxCreateRevision: bound('maxCreateRevision'),
  };
}

export function conditionsOf(options: PutOptions & DeleteOptions): readonly Condition[] {
  const conditions: Condition[] = [];
  if (flag('ifAbsent', options.ifAbsent, false)) conditions.push({ type: 'absent' });
  if (flag('ifPresent', options.ifPresent, false)) conditions.push({ type: 'present' });
  if ('ifRevision' in options) {
    conditions.push({ type: 'revision', modRevision: wholeNumber('ifRevision', options.ifRevision, 0) });
  }
  if ('ifVersion' in options) {
    conditions.push({ type: 'version', version: wholeNumber('ifVersion', options.ifVersion, 0) });
  }
  return conditions;
}

/**
 * Converts the options `lease` and `keepLease` to the `lease` field of a put operation. The field is a lease id, or
 * `'keep'` to keep the key's current lease. It is omitted if neither option is set.
 */
export function leaseOf(options: LeaseChoice): { readonly lease?: bigint | 'keep' } {
  const keeps = flag('keepLease', options.keepLease, false);
  if (!('lease' in options)) return keeps ? { lease: 'keep' } : {};
  if (keeps) throw invalid('a put takes either lease or keepLease');
  const { lease } = options;
  return { lease: leaseId('lease', typeof lease === 'object' && lease !== null ? lease.id : lease) };
}

export function ticketOf(options: TicketChoice & KeyConditions): { readonly ticket?: true } {
  if (!flag('ticket', options.ticket, false)) return {};
  if (conditionsOf(options).length === 0) return { ticket: true };
  throw invalid('a ticket takes no conditions');
}

export function leaseId(name: string, value: bigint | undefined): bigint {
  const id = int64(name, value);
  if (id === 0n) throw invalid('a lease id cannot be 0');
  return id;
}

export function flag(name: string, value: boolean | undefined, unsaid: boolean): boolean {
  if (value === undefined) return unsaid;
  if (typeof value === 'boolean') return value;
  throw invalid(`${name} is true or false, not ${shown(value)}`);
}

export function wholeNumber(name: string, value: number | undefined, min: number): number {
  if (value !== undefined && Number.isSafeInteger(value) && value >= min) return value;
  throw invalid(`${name} must be an integer >= ${min}, not ${shown(value)}`);
}

export function int64(name: string, value: bigint | undefined): bigint {
  if (typeof value === 'bigint' && BigInt.asIntN(64, value) === value) return value;
  throw invalid(`${name} is a bigint of 64 bits, such as 1n, not ${shown(value)}`);
}

function invalid(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}

export interface CallLimits {
  readonly timeoutMs: number;
  readonly signal: AbortSignal | undefined;
}
