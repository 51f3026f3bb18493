/**
 * Checks again and again that a directory can restore its newest state: that one snapshot and the log after
 * it are still there. Files are read only if their names, sizes or times have changed, so a disk that
 * silently loses bits is found only by `snapshot verify`.
 */
import { type ArchiveDirectory, filterFilesByKind } from './archive-directory.ts';
import { corruptFile, findRanges, readCatalog } from './catalog.ts';
import { readLogFile } from './log-file.ts';

export class RestorabilityCheck {
  readonly #dir: ArchiveDirectory;
  readonly #snapshot: string;
  /** The stamp of each closed file at the last check that has passed. */
  #stamps: ReadonlyMap<string, string> = new Map();
  #names = '';

  constructor(dir: ArchiveDirectory, snapshot: string) {
    this.#dir = dir;
    this.#snapshot = snapshot;
  }

  /** Rejects with CORRUPT if a needed file is missing or corrupt, or with the error of the disk. */
  async run(interrupt?: AbortSignal): Promise<void> {
    const logs = filterFilesByKind(await this.#dir.list(), 'log', 'log.open');
    // The file that was open when the snapshot began has the first entries after it.
    const first = logs.findLastIndex((name) => name < this.#snapshot);
    const names = [this.#snapshot, ...logs.slice(Math.max(0, first))];
    const stamps = new Map<string, string>();
    for (const name of filterFilesByKind(names, 'snapshot', 'log')) {
      stamps.set(name, JSON.stringify(await this.#dir.stamp(name)));
    }
    const changed = new Set([...stamps.keys()].filter((name) => stamps.get(name) !== this.#stamps.get(name)));
    if (changed.size === 0 && names.join() === this.#names) return;
    await this.#checkFiles(names, changed, interrupt);
    this.#stamps = stamps;
    this.#names = names.join();
  }

  async #checkFiles(
    names: readonly string[],
    changed: ReadonlySet<string>,
    interrupt?: AbortSignal,
  ): Promise<void> {
    const catalog = await readCatalog(this.#dir, { check: 'summaries', names, interrupt });
    const [range] = findRanges(catalog);
    if (range === undefined) throw corruptFile(this.#snapshot, 'is missing or cannot be read').error;
    const { clusterId, index } = range.last;
    const beyond = catalog.logs.find(
      ({ name, last }) => name > this.#snapshot && last.clusterId === clusterId && last.index > index,
    );
    if (beyond !== undefined) {
      throw corruptFile(beyond.name, 'follows a file that is missing or corrupt').error;
    }
    if (changed.has(this.#snapshot)) {
      await using backup = await this.#dir.openSnapshot(this.#snapshot);
      await backup.check(() => interrupt?.throwIfAborted());
    }
    for (const { name, last } of range.logs) {
      interrupt?.throwIfAborted();
      if (!changed.has(name) || last.index === range.first.last.index) continue;
      const corruption = (await readLogFile(this.#dir, name))?.corruption ?? null;
      if (corruption !== null) throw corruptFile(name, corruption).error;
    }
  }
}
