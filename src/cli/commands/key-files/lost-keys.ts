/**
 * Finds lost writes by comparing the keys of a lost directory with those of the cluster. `export --lost`
 * needs this for revisions that are not in the directory's history.
 *
 *   in the directory                                  in the cluster          listed as
 *   put after the divergence                          anything                put
 *   put at a revision that the cluster may have had   absent, or other value  put
 *   absent                                            put before divergence   delete
 *
 * A key that the cluster has put since the divergence may be new, so its deletion in the directory cannot be
 * detected.
 */
import type { Entry } from '../../../client/index.ts';
import type { LostState } from '../../../restore/inspection/lost-state.ts';

export type CurrentKey = Pick<Entry, 'keyBytes' | 'value' | 'modRevision'>;

/** Returns the keys as latin1 strings: the puts in the order of their revisions, and then the deletes. */
export async function findLostKeys(
  state: Pick<LostState, 'sharedRevision' | 'takenRevision' | 'revision' | 'records' | 'get'>,
  cluster: AsyncIterable<CurrentKey> | Iterable<CurrentKey>,
): Promise<readonly string[]> {
  const { sharedRevision, takenRevision, revision } = state;
  const base = sharedRevision ?? takenRevision;
  const deleted: string[] = [];
  const equal = new Set<string>();
  for await (const { keyBytes, value, modRevision } of cluster) {
    const text = Buffer.from(keyBytes).toString('latin1');
    const record = state.get(text);
    if (record === null) {
      if (modRevision <= Math.min(base ?? 0, revision)) deleted.push(text);
      continue;
    }
    // After the divergence, an equal value proves nothing: both clusters may have incremented a counter.
    const mayBeShared = record.modRevision <= (base ?? Infinity);
    if (mayBeShared && Buffer.compare(record.value, value) === 0) equal.add(text);
  }
  const puts: { text: string; modRevision: number }[] = [];
  for (const { key, modRevision } of state.records()) {
    const text = Buffer.from(key).toString('latin1');
    if (modRevision > (sharedRevision ?? 0) && !equal.has(text)) puts.push({ text, modRevision });
  }
  puts.sort((a, b) => a.modRevision - b.modRevision);
  return [...puts.map(({ text }) => text), ...deleted];
}
