/** Appends pages to the log files of an archive. After any error the writer must be replaced by a new one. */

import { encodeLogPage, type LogPage } from '../../server/recovery/log-page.ts';
import {
  type ArchiveDirectory,
  archiveFileName,
  archiveFileTime,
  filterFilesByKind,
} from './archive-directory.ts';
import { corruptFile } from './catalog.ts';
import {
  addPageToSummary,
  encodeFooter,
  finalizedLogFileName,
  type LogSummary,
  readLogFile,
} from './log-file.ts';

/** A file is closed at this age or size. A tool that uploads only closed files lags by that much. */
export interface LogFileLimits {
  readonly maxAgeMs: number;
  readonly maxBytes: number;
}

export const LOG_FILE_LIMITS: LogFileLimits = { maxAgeMs: 60_000, maxBytes: 16 * 1024 * 1024 };

interface OpenFile {
  readonly name: string;
  /** The monotonic time of its first page. */
  readonly begunAt: number;
  readonly bytes: number;
  readonly summary: LogSummary;
}

export class LogWriter {
  readonly #dir: ArchiveDirectory;
  readonly #limits: LogFileLimits;
  /** The time in the name of the newest file. Names increase even if the clock is set back. */
  #newestNameMs: number;
  #file: OpenFile | null = null;

  private constructor(dir: ArchiveDirectory, limits: LogFileLimits, newestNameMs: number) {
    this.#dir = dir;
    this.#limits = limits;
    this.#newestNameMs = newestNameMs;
  }

  /**
   * Closes the files that an earlier writer has left open. `onCorruption` is told of pages that are dropped.
   */
  static async open(
    dir: ArchiveDirectory,
    limits: LogFileLimits,
    onCorruption: (message: string) => void,
  ): Promise<LogWriter> {
    const names = await dir.list();
    for (const name of filterFilesByKind(names, 'log.open')) {
      if (!names.includes(finalizedLogFileName(name))) await closeAbandonedFile(dir, name, onCorruption);
      await dir.remove([name]);
    }
    const newest = filterFilesByKind(names, 'log', 'log.open').at(-1);
    return new LogWriter(dir, limits, newest === undefined ? 0 : archiveFileTime(newest));
  }

  /**
   * Resolves when the page is durable. It must continue the page before it, unless `closeFile` was called.
   */
  async append(page: LogPage, now: number): Promise<void> {
    const before = this.#file;
    if (before === null) this.#newestNameMs = Math.max(this.#newestNameMs + 1, page.receivedAtMs);
    const name = archiveFileName('log.open', this.#newestNameMs);
    if (before !== null) await this.#assertUnchanged(before);
    const encoded = encodeLogPage(page);
    await this.#dir.append(name, encoded);
    const summary = addPageToSummary(before?.summary ?? null, page);
    this.#file = {
      name,
      begunAt: before?.begunAt ?? now,
      bytes: (before?.bytes ?? 0) + encoded.length,
      summary,
    };
  }

  async closeFileIfDue(now: number): Promise<void> {
    if (this.#file === null) return;
    const { begunAt, bytes } = this.#file;
    if (now - begunAt >= this.#limits.maxAgeMs || bytes >= this.#limits.maxBytes) await this.closeFile();
  }

  async closeFile(): Promise<void> {
    if (this.#file === null) return;
    const { name, summary } = this.#file;
    await this.#assertUnchanged(this.#file);
    await this.#dir.append(name, encodeFooter(summary));
    await this.#dir.rename(name, finalizedLogFileName(name));
    this.#file = null;
  }

  /** An append would create a deleted file again, without its earlier pages. */
  async #assertUnchanged({ name, bytes }: OpenFile): Promise<void> {
    if ((await this.#dir.stamp(name))?.bytes !== bytes) {
      throw corruptFile(name, 'was deleted or modified by another process').error;
    }
  }
}

/**
 * Writes the intact pages of an open file to a closed one. They are written again because after a failed sync
 * the kernel may return data that it will never write to the disk.
 */
async function closeAbandonedFile(
  dir: ArchiveDirectory,
  name: string,
  onCorruption: (message: string) => void,
): Promise<void> {
  const content = await readLogFile(dir, name);
  if (content === null) return;
  if (content.summary !== null) {
    const temporary = `${finalizedLogFileName(name)}.new`;
    await dir.remove([temporary]);
    try {
      await dir.append(temporary, Buffer.concat([content.pageBytes, encodeFooter(content.summary)]));
    } catch (error) {
      await dir.remove([temporary]);
      throw error;
    }
    await dir.rename(temporary, finalizedLogFileName(name));
  }
  if (content.corruption !== null) onCorruption(`${name} ${content.corruption}`);
}
