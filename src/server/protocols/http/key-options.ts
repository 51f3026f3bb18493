/** Translates the parameters of `/v1/kv` into the fields of operations and queries. */
import type { ParamsOf } from '../../../admin/routes.ts';
import type { RevisionFilter } from '../../../kv/contract/operation-and-query-types.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { REVISION_BOUNDS, type RevisionFilterFieldName } from '../../../wire/operations/revision-bounds.ts';

export type RevisionBounds = Pick<ParamsOf<'scan'>, RevisionFilterFieldName>;

/** Returns the lease that a put assigns to its key. */
export function leaseFromParams({ lease: id, keepLease }: ParamsOf<'put'>): {
  readonly lease?: bigint | 'keep';
} {
  if (id === undefined) return keepLease ? { lease: 'keep' } : {};
  if (keepLease) throw invalidArgumentError('lease and keepLease are mutually exclusive');
  const lease = BigInt(id);
  if (lease === 0n || BigInt.asIntN(64, lease) !== lease) {
    throw invalidArgumentError(`invalid lease ID ${lease}`);
  }
  return { lease };
}

/** Returns the time to live that a write gives to its key. */
export function ttlFromParams({ ttlMs }: ParamsOf<'put' | 'increment'>): { readonly ttlMs?: number } {
  return ttlMs === undefined ? {} : { ttlMs };
}

export function parsePutTtl(params: ParamsOf<'put'>): { readonly ttlMs?: number | 'keep' } {
  if (!params.keepTtl) return ttlFromParams(params);
  if (params.ttlMs !== undefined) throw invalidArgumentError('ttlMs and keepTtl are mutually exclusive');
  return { ttlMs: 'keep' };
}

/** Returns the revision filter of a scan, or undefined if no bound is given. */
export function revisionFilterFromParams(bounds: RevisionBounds): RevisionFilter | undefined {
  if (REVISION_BOUNDS.every((name) => bounds[name] === undefined)) return undefined;
  const { minModRevision = 0, maxModRevision = 0, minCreateRevision = 0, maxCreateRevision = 0 } = bounds;
  return { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision };
}
