/**
 * `snapshot restore --data`: replaces the corrupt data of a single node with a backup, or with what can be
 * salvaged.
 */
import type { Writable } from 'node:stream';

import type { ProgressStep } from '../../../base/progress-step.ts';
import { RESTORE_ONCE_HINT } from '../../../network/restore-hints.ts';
import { restoreInPlace } from '../../../restore/backups/in-place.ts';
import type { BackupSource, NewCluster, NewClusterOptions } from '../../../restore/backups/new-cluster.ts';
import { salvageState } from '../../../restore/inspection/salvage.ts';
import { applyNewerStoredRules } from '../../../restore/inspection/stored-rules.ts';
import { errorWithHint, invalidArgumentError } from '../../../wire/errors.ts';
import { incarnationOf } from '../../../wire/names/member-id.ts';
import { formatSalvageCommand } from '../../terminal/format-salvage-command.ts';
import { describeDataLoss, requireNoDataLoss, toSalvageError } from './salvage-report.ts';

interface InPlaceOptions extends Omit<NewClusterOptions, 'backup'> {
  /** Null to salvage the directory's own data. */
  readonly backup: BackupSource | null;
  readonly onStep: (step: ProgressStep) => void;
  readonly acceptLoss: boolean;
  readonly interrupt: AbortSignal;
}

/** Returns null if no new cluster was needed. */
export async function restoreDataDirectory(
  stderr: Writable,
  options: InPlaceOptions,
): Promise<NewCluster | null> {
  const { output, backup, members, clusterName, interrupt } = options;
  if (members.length !== 1) {
    throw invalidArgumentError('--data requires exactly one member in --peers', RESTORE_ONCE_HINT);
  }
  let notices: readonly string[] = [];
  const result = await restoreInPlace(options, (directory, identity) => async (state) => {
    if (backup !== null) {
      const loaded = await backup(state);
      notices = await applyNewerStoredRules(directory.path, loaded.machine, { isComplete: false });
      const { voters } = loaded.manifest.membership;
      if (identity !== null && !voters.some((voter) => incarnationOf(voter) === identity.incarnation)) {
        notices = [
          ...notices,
          'warning: the backup is from another cluster, or from before an earlier restore',
        ];
      }
      return loaded;
    }
    const salvaged = await salvageState(directory, state, interrupt, options.onStep);
    const consent = `repeat your restore command with --accept-loss, then start the node:\n  ${formatSalvageCommand(output, clusterName, members)} --accept-loss`;
    if (!options.acceptLoss) requireNoDataLoss(salvaged, consent);
    notices = describeDataLoss(salvaged);
    return { machine: salvaged.machine, manifest: salvaged.origin };
  }).catch((error: unknown) => {
    throw toSalvageError(output, error);
  });
  if (result === 'intact' && backup !== null) {
    const hint = 'start the node, or restore into a new directory with --dir';
    throw errorWithHint('DATA_DIR_UNUSABLE', `${output} is intact, and was not overwritten`, hint);
  }
  if (result === 'intact') notices = [`${output} is intact; nothing was changed`];
  if (result === 'resumed') {
    notices = [`completed the interrupted restore of ${output}; no other source was read`];
  }
  for (const notice of notices) stderr.write(`${notice}\n`);
  return typeof result === 'string' ? null : { ...result, directories: [output] };
}
