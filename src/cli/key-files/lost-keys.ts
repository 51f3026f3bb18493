/**
 * Compares the keys of a lost directory with those of the cluster. The conflict report uses this comparison when the lost
 * revisions cannot be reconstructed.
 *
 *   in the directory, since they forked    in the cluster, since then    result
 *   put                                    unchanged                     lost
 *   put                                    put or deleted                conflict
 *   deleted                                unchanged                     deleted
 */
import type { Entry } from '../../client/index.ts';
import type { Divergence, LostRecord } from '../../server/restore/inspection/lost-state.ts';

export type CurrentKey = Pick<Entry, 'keyBytes' | 'value' | 'modRevision' | 'remainingMs'>;

export interface KeyDifference {
  readonly kind: 'lost' | 'conflict' | 'deleted';
  readonly key: Uint8Array;
}

/** Both sequences must be in key order. `revision` is that of the directory. */
export async function* compareKeys(
  records: Iterator<LostRecord, undefined>,
  cluster: AsyncIterable<CurrentKey> | Iterable<CurrentKey>,
  point: Divergence & { readonly revision: number },
): AsyncGenerator<KeyDifference> {
  let old = records.next().value;
  for await (const current of cluster) {
    for (; old !== undefined && Buffer.compare(old.key, current.keyBytes) < 0; old = records.next().value)
      yield* compareRecord(old, null, point);
    if (old !== undefined && Buffer.compare(old.key, current.keyBytes) === 0) {
      yield* compareRecord(old, current, point);
      old = records.next().value;
    } else if (current.modRevision <= Math.min(baseOf(point), point.revision)) {
      yield { kind: 'deleted', key: current.keyBytes };
    }
  }
  for (; old !== undefined; old = records.next().value) yield* compareRecord(old, null, point);
}

/** Returns the revision after which a change in the cluster is unknown to the directory. */
function baseOf({ sharedRevision, takenRevision }: Divergence): number {
  return sharedRevision ?? takenRevision ?? 0;
}

function compareRecord(
  record: LostRecord,
  current: CurrentKey | null,
  point: Divergence,
): readonly KeyDifference[] {
  const { key, modRevision, createRevision } = record;
  const base = baseOf(point);
  if (modRevision <= (point.sharedRevision ?? 0)) return [];
  if (current === null) return [{ kind: createRevision > base ? 'lost' : 'conflict', key }];
  const isNewer = current.modRevision <= base && modRevision > base;
  const mayChangeExpiry = isNewer && (record.remainingMs ?? current.remainingMs) !== undefined;
  if (Buffer.compare(record.value, current.value) === 0 && !mayChangeExpiry) return [];
  return [{ kind: isNewer ? 'lost' : 'conflict', key }];
}
