/** The check for an import that has not finished. */
import type { ClusterFacts } from './cluster-facts.ts';
import type { Finding } from './finding-causes.ts';

export function checkImport({ present }: ClusterFacts): readonly Finding[] {
  const [newest] = present.toSorted((a, b) => b.status.appliedIndex - a.status.appliedIndex);
  if (newest?.status.isImporting !== true) return [];
  const what = `an import has copied ${newest.status.keyCount} keys and not finished, so clients are rejected. If quorate import etcd no longer runs, start it again, or give the import up with quorate import abort, which deletes these keys`;
  return [{ cause: 'importing', nodes: [], what, command: null }];
}
