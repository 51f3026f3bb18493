/** The check for an import that has not finished. */

import type { Finding } from './finding-causes.ts';
import type { HealthCheckInput } from './health-check-input.ts';

export function checkImport({ present }: HealthCheckInput): readonly Finding[] {
  const [newest] = present.toSorted((a, b) => b.status.appliedIndex - a.status.appliedIndex);
  if (newest?.status.isImporting !== true) return [];
  const what = `an import is incomplete (${newest.status.keyCount} keys copied), so client requests are rejected. If quorate import etcd is no longer running, rerun it, or run quorate import abort to delete the imported keys`;
  return [{ cause: 'importing', nodes: [], what, command: null }];
}
