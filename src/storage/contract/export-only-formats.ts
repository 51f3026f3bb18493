/**
 * The formats whose state machines this version does not have. Their keys carry over only by an export with
 * the commit that reads them.
 */

const STEPS = 'docs/operate/development-builds.md#formats-1-4-and-5';
const EXPORT = 'quorate export keys.jsonl';
/** For a commit that has no `export`. An import rejects the keys with a lease. */
const SCAN = `(umask 077; quorate scan -o json >all.jsonl && grep '"lease":"0"}$' all.jsonl >keys.jsonl)`;

/** The version that each kind of file had. */
const COMMITS = [
  { commit: '8a34df27', directory: 1, backup: 1, archive: null, exportCommand: SCAN },
  { commit: '1fc98a68', directory: 4, backup: 1, archive: 1, exportCommand: EXPORT },
  { commit: '1492aa2a', directory: 5, backup: 2, archive: 2, exportCommand: EXPORT },
] as const;

export type StoredData = 'directory' | 'backup' | 'archive';

/** Returns the steps that migrate the keys of this version of `data`; null if it is not such a format. */
export function exportStepsFor(data: StoredData, version: number): string | null {
  const readers = COMMITS.filter((each) => each[data] === version);
  const [first] = readers;
  if (first === undefined) return null;
  const commits = readers.map(({ commit }) => commit).join(' or ');
  const exportStep =
    data === 'directory'
      ? `Build commit ${commits}, start the nodes with it, and use it to run ${first.exportCommand}`
      : `Restore it with commit ${commits}, and export the keys to keys.jsonl`;
  return `${exportStep}; then run quorate import keys.jsonl on a new cluster. Nothing was changed. See ${STEPS}`;
}
