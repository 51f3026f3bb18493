/**
 * The parameters of a request after `?`. Unknown names are refused, as in the SDK, because a misspelt condition would
 * otherwise make a write unconditional.
 */
import type { Condition, RevisionFilter } from '../../../kv/contract/operation-and-query-types.ts';
import type { RequestedReadLevel } from '../../../wire/messages/client-protocol.ts';
import { DEFAULT_TIMEOUT_MS } from '../../../wire/defaults.ts';
import { QuorateError } from '../../../wire/errors.ts';
import { parseReadLevel } from '../../../wire/messages/read-level.ts';
import { REVISION_BOUNDS, type RevisionFilterFieldName } from '../../../wire/operations/revision-bounds.ts';
import type { HttpTarget } from './request-target.ts';

const READ = ['timeoutMs', 'level', 'maxStalenessMs', 'minRevision', 'atRevision'] as const;

/** The parameters that each kind of request takes. */
export const PARAM_NAMES = {
  get: READ,
  scan: [...READ, ...REVISION_BOUNDS, 'prefix', 'after', 'limit', 'reverse', 'keysOnly', 'countOnly'],
  put: [
    'timeoutMs',
    'ifAbsent',
    'ifPresent',
    'ifRevision',
    'ifVersion',
    'lease',
    'keepLease',
    'ttlMs',
    'keepTtl',
  ],
  increment: ['timeoutMs', 'increment', 'ttlMs'],
  delete: ['timeoutMs', 'ifPresent', 'ifRevision', 'ifVersion'],
  compact: ['timeoutMs', 'revision'],
  init: ['timeoutMs', 'minUptimeMs'],
  recover: ['step', 'request'],
  transfer: ['to'],
  snapshot: ['timeoutMs', 'local', 'everyMs', 'confirms'],
  backup: ['outcome', 'everyMs', 'timeoutMs'],
  log: ['after', 'timeoutMs'],
  drill: ['fault', 'forMs', 'dryRun'],
  members: ['add', 'remove', 'promote', 'update', 'peer', 'replica', 'timeoutMs'],
  placement: ['voters', 'leader', 'replaceAfterMs', 'dryRun', 'timeoutMs'],
  clearPlacement: ['clear', 'timeoutMs'],
  access: ['ifRevision', 'timeoutMs'],
  import: ['timeoutMs'],
  memberList: ['timeoutMs'],
  logbook: ['drill', 'timeoutMs'],
  events: ['sinceMs'],
  clients: [],
  ages: ['revisions'],
} as const;

export type ParamName = (typeof PARAM_NAMES)[keyof typeof PARAM_NAMES][number];

export const MAX_TIMEOUT_MS = 60_000;

export function checkParamNames(kind: keyof typeof PARAM_NAMES, { searchParams }: HttpTarget): void {
  const known: readonly string[] = PARAM_NAMES[kind];
  for (const name of searchParams.keys()) {
    if (!known.includes(name))
      throw invalidArgumentError(`unknown parameter "${name}"; allowed: ${known.join(', ')}`);
    if (searchParams.getAll(name).length > 1)
      throw invalidArgumentError(`the parameter "${name}" is given twice`);
  }
}

export function bigintParam({ searchParams }: HttpTarget, name: string): bigint | null {
  const text = searchParams.get(name);
  if (text === null) return null;
  if (/^-?\d{1,19}$/.test(text)) return BigInt(text);
  throw invalidArgumentError(`${name}=${text} is not an integer`);
}

/** Parses a query parameter as an integer of at least `min`. Returns null if the parameter is missing. */
export function integerParam(url: HttpTarget, name: string, min: number): number | null {
  const number = bigintParam(url, name);
  if (number === null) return null;
  if (number >= BigInt(min) && number <= BigInt(Number.MAX_SAFE_INTEGER)) return Number(number);
  throw invalidArgumentError(`${name}=${number}: must be a whole number of at least ${min}`);
}

export function booleanParam({ searchParams }: HttpTarget, name: string): boolean {
  const text = searchParams.get(name) ?? 'false';
  if (text === '' || text === 'true') return true;
  if (text === 'false') return false;
  throw invalidArgumentError(`${name}=${text}: must be true or false`);
}

export function timeoutOf(url: HttpTarget): number {
  const timeoutMs = integerParam(url, 'timeoutMs', 1) ?? DEFAULT_TIMEOUT_MS;
  if (timeoutMs <= MAX_TIMEOUT_MS) return timeoutMs;
  throw invalidArgumentError(`timeoutMs=${timeoutMs}: must be from 1 to ${MAX_TIMEOUT_MS}`);
}

export function readLevelOf(url: HttpTarget): RequestedReadLevel {
  return parseReadLevel(
    url.searchParams.get('level') ?? undefined,
    integerParam(url, 'maxStalenessMs', 1) ?? undefined,
  );
}

export function conditionsOf(url: HttpTarget): Condition[] {
  const conditions: Condition[] = [];
  if (booleanParam(url, 'ifAbsent')) conditions.push({ type: 'absent' });
  if (booleanParam(url, 'ifPresent')) conditions.push({ type: 'present' });
  const modRevision = integerParam(url, 'ifRevision', 0);
  if (modRevision !== null) conditions.push({ type: 'revision', modRevision });
  const version = integerParam(url, 'ifVersion', 0);
  if (version !== null) conditions.push({ type: 'version', version });
  return conditions;
}

/** Returns the lease that a put assigns to its key. */
export function leaseOf(url: HttpTarget): { readonly lease?: bigint | 'keep' } {
  const lease = bigintParam(url, 'lease');
  const keeps = booleanParam(url, 'keepLease');
  if (lease === null) return keeps ? { lease: 'keep' } : {};
  if (keeps) throw invalidArgumentError('lease and keepLease exclude each other');
  if (lease === 0n || BigInt.asIntN(64, lease) !== lease)
    throw invalidArgumentError(`${lease} is not the id of a lease`);
  return { lease };
}

/** Returns the time to live that a write gives to its key. */
export function ttlOf(url: HttpTarget): { readonly ttlMs?: number } {
  const ttlMs = integerParam(url, 'ttlMs', 1);
  return ttlMs === null ? {} : { ttlMs };
}

export function ttlOrKeepOf(url: HttpTarget): { readonly ttlMs?: number | 'keep' } {
  if (!booleanParam(url, 'keepTtl')) return ttlOf(url);
  if (url.searchParams.has('ttlMs')) throw invalidArgumentError('ttlMs and keepTtl exclude each other');
  return { ttlMs: 'keep' };
}

/** Returns the revision filter of a scan (`minModRevision` and so on), or undefined if no such parameter is given. */
export function revisionFilterOf(url: HttpTarget): RevisionFilter | undefined {
  if (!REVISION_BOUNDS.some((name) => url.searchParams.has(name))) return undefined;
  const bound = (name: RevisionFilterFieldName): number => integerParam(url, name, 1) ?? 0;
  return {
    minModRevision: bound('minModRevision'),
    maxModRevision: bound('maxModRevision'),
    minCreateRevision: bound('minCreateRevision'),
    maxCreateRevision: bound('maxCreateRevision'),
  };
}

export function invalidArgumentError(message: string): QuorateError {
  return new QuorateError('INVALID_ARGUMENT', message);
}
