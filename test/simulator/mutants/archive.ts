/** Mutants of the log archive, and of a restore from it. */
import type { Detector, Mutant } from './mutant.ts';

/** With all protocols, every seed has the archive job. */
const WITH_ARCHIVE: Detector = { simulator: { protocols: 'all', size: 3, kinds: ['crash'] } };

export const ARCHIVE: readonly Mutant[] = [
  {
    name: 'archive-uncommitted-entry',
    effect:
      'The archive gets an entry that the cluster may discard, so a restore has a write that never happened.',
    file: 'src/server/node/committed-log.ts',
    find: 'const { base, lastApplied: lastIndex } = raft.status();',
    replace: 'const { base, durableIndex: lastIndex } = raft.status();',
    detector: WITH_ARCHIVE,
  },
  {
    name: 'archive-whole-last-entry',
    effect: 'A restore to the revision before a deletion has the deletion, if both are in one log entry.',
    file: 'src/restore/archive/restore-point.ts',
    find: 'machine.stopAtRevision(lastRevision);',
    replace: '',
    detector: WITH_ARCHIVE,
  },
  {
    name: 'archive-gap-skipped',
    effect: 'A restore continues behind a gap in the archive, and silently lacks the writes in it.',
    file: 'src/restore/archive/catalog.ts',
    find: 'if (!containsPosition(file, last)) continue;',
    replace: 'if (file.last.index < last.index) continue;',
    also: [
      {
        file: 'src/restore/archive/restore-point.ts',
        find: 'if (isDone() || entry.index !== machine.appliedIndex + 1) continue;',
        replace:
          'if (isDone() || entry.index <= machine.appliedIndex) continue; ' +
          'while (machine.appliedIndex + 1 < entry.index) machine.apply(machine.appliedIndex + 1, 0, []);',
      },
    ],
    detector: { firstSeed: 6, ...WITH_ARCHIVE },
  },
];
