/**
 * Carries the access rules of a data directory over to an older state, so that losing writes does not widen
 * access.
 */
import path from 'node:path';

import { needsLogin } from '../../kv/access/rules.ts';
import type { StateMachine } from '../../kv/index.ts';
import { decodeRules, rulesVersionOf } from '../../server/access/authentication/stored-access.ts';
import { filterLostDirectories } from '../../storage/directory/directory-inspection.ts';
import { ACCESS_FILE, readAccessFile } from '../../storage/index.ts';
import { errorWithHint } from '../../wire/errors.ts';

/**
 * Replaces the rules of `machine` if the directory's access file has newer ones, and returns notices for the
 * operator. `isComplete` means that `machine` appears to have every write. Otherwise a corrupt file rejects
 * with CORRUPT.
 */
export async function applyNewerStoredRules(
  dataDir: string,
  machine: StateMachine,
  { isComplete }: { readonly isComplete: boolean },
): Promise<readonly string[]> {
  const own = await readAccessFile(dataDir);
  // When data moves to `lost/`, the access file stays in the parent, where a later cluster may update it.
  const isQuarantined = own === null && filterLostDirectories([path.basename(dataDir)]).length > 0;
  if (isQuarantined && isComplete) return [];
  const dir = isQuarantined ? path.dirname(dataDir) : dataDir;
  const file = isQuarantined ? await readAccessFile(dir) : own;
  const stored = file === null ? null : decodeRules(file);
  if (stored !== null) {
    // The backup of an unrelated cluster can have any version.
    const disablesLogin = !isComplete && needsLogin(stored.state.rules) && !needsLogin(machine.access.rules);
    if (rulesVersionOf(stored.state) <= rulesVersionOf(machine.access) && !disablesLogin) return [];
    machine.replaceAccess(stored.state);
    return [`the data does not include the current access rules; loading them from ${ACCESS_FILE}`];
  }
  if (isComplete) return [];
  if (file === null) {
    return [`${ACCESS_FILE} not found: if the missing writes changed access rules, reapply those changes`];
  }
  const hint =
    'to continue without the current rules, block untrusted clients, delete that file and rerun the command. Then check the rules with quorate access';
  const message = `${path.join(dir, ACCESS_FILE)} is corrupt, so the current access rules are unknown`;
  throw errorWithHint('CORRUPT', message, hint);
}
