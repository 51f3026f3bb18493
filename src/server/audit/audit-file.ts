/**
 * Writes the audit trail to a dedicated file. The file is opened for each batch of lines, so it may be renamed,
 * replaced or deleted at any time (logrotate with `create`). While the disk is slow or full, lines are buffered up to a
 * limit. Further lines are dropped and counted for each caller, and the node keeps running. The limit depends on the
 * line, so that a caller that floods the trail loses only its own writes and refusals:
 *
 *   a line                                        is dropped when this much waits
 *   of a caller with more than 64 KiB waiting     4 MiB
 *   of another caller                             6 MiB
 *   about an administrative action                12 MiB. Long before, the node refuses such actions if they can come
 *                                                 in bulk (audited-requests.ts)
 */
import { constants } from 'node:fs';
import { open } from 'node:fs/promises';
import type { Millis } from '../../raft/contract/types.ts';
import type { Cancel, Clock } from '../../transport/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { AuditRecord } from '../contract/audit.ts';
import { Deferred } from '../contract/deferred.ts';
import type { Logger } from '../contract/logger.ts';
import { tallyName } from './tally-name.ts';

const OWNER_ONLY = 0o600;
const OTHERS = 0o077;
/** Without O_NONBLOCK, opening a named pipe would block a thread of Node.js until the pipe has a reader. */
const APPEND = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK;

export const WAITING_BYTES_MAX = 4 * 1_024 * 1_024;
const MODEST = { ownBytes: 64 * 1_024, waitingBytesMax: 1.5 * WAITING_BYTES_MAX };
const ADMIN_WAITING_BYTES_MAX = 3 * WAITING_BYTES_MAX;
const RETRY_MS: Millis = 1_000;
const STOP_MS_MAX: Millis = 1_000;

export interface AuditFileOptions {
  readonly clock: Pick<Clock, 'schedule'>;
  readonly log: Logger;
  /** The time of day, in milliseconds since 1970. */
  readonly wallNow: () => Millis;
  /** The id of this node, which is added to each line of the file. */
  readonly node: string;
}

/** The fields of a record that decide whether it may be dropped. */
type Origin = Partial<Pick<AuditRecord, 'audit' | 'caller'>>;

interface Line {
  readonly bytes: Buffer;
  /** The caller whose waiting bytes include this line, or `admin` for every administrative line. */
  readonly owner: string;
}

export class AuditFile {
  readonly #path: string;
  readonly #options: AuditFileOptions;
  readonly #lines: Line[] = [];
  #waitingBytes = 0;
  readonly #waitingBytesOf = new Map<string, number>();
  /** True if the last line in the file is incomplete, which happens after a full disk or a crash. */
  #isCut = false;
  #dropped = 0;
  /** For each caller, the number of dropped records whose loss has not been noted in the audit file yet. */
  readonly #untold = new Map<string, number>();
  #fault: string | null = null;
  #isWriting = false;
  /** Resolves when the latest attempt to write to the audit file has succeeded or failed. */
  #written: Promise<void> = Promise.resolve();
  #cancelRetry: Cancel | null = null;
  #isStopped = false;

  private constructor(path: string, options: AuditFileOptions) {
    this.#path = path;
    this.#options = options;
  }

  /** Rejects with RESOURCE_UNAVAILABLE if the file cannot be written. */
  static async open(path: string, options: AuditFileOptions): Promise<AuditFile> {
    const file = new AuditFile(path, options);
    try {
      await file.#append();
      file.#isCut = await isCut(path);
    } catch (cause) {
      const hint = 'the folder must exist, and this user must be allowed to write there';
      const message = `the audit trail cannot be written: ${reasonOf(cause)}`;
      throw new QuorateError('RESOURCE_UNAVAILABLE', message, { cause, details: { hint } });
    }
    return file;
  }

  get dropped(): number {
    return this.#dropped;
  }

  get adminWaitingBytes(): number {
    return this.#waitingBytesOf.get('admin') ?? 0;
  }

  write(record: AuditRecord | (Origin & Readonly<Record<string, unknown>>)): void {
    const { audit, caller = '*' } = record;
    const line = { bytes: this.#encoded(record), owner: audit === 'admin' ? audit : caller };
    if (this.#waitingBytes + line.bytes.length > this.#limitFor(line)) return this.#drop(caller);
    this.#push(line);
    if (this.#cancelRetry === null) this.#begin();
  }

  #limitFor({ owner }: Line): number {
    if (owner === 'admin') return ADMIN_WAITING_BYTES_MAX;
    const isModest = (this.#waitingBytesOf.get(owner) ?? 0) <= MODEST.ownBytes;
    return isModest ? MODEST.waitingBytesMax : WAITING_BYTES_MAX;
  }

  #encoded(record: object): Buffer {
    const time = new Date(this.#options.wallNow()).toISOString();
    return Buffer.from(`${JSON.stringify({ time, node: this.#options.node, ...record })}\n`);
  }

  #push(line: Line): void {
    this.#lines.push(line);
    this.#count(line.owner, line.bytes.length);
  }

  #count(owner: string, bytes: number): void {
    this.#waitingBytes += bytes;
    const ownBytes = (this.#waitingBytesOf.get(owner) ?? 0) + bytes;
    if (ownBytes === 0) this.#waitingBytesOf.delete(owner);
    else this.#waitingBytesOf.set(owner, ownBytes);
  }

  #drop(caller: AuditRecord['caller']): void {
    this.#dropped += 1;
    const name = tallyName(caller, this.#untold);
    const before = this.#untold.get(name) ?? 0;
    this.#untold.set(name, before + 1);
    // Name the caller in the log at once, because the node may end before the file can be written again.
    if (before > 0) return;
    const reason = this.#fault ?? 'the disk is too slow';
    this.#options.log.error(
      { file: this.#path, caller: name },
      `records of the audit trail are dropped: ${reason}`,
    );
  }

  #begin(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    this.#written = this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    try {
      while (this.#lines.length > 0) {
        await this.#append();
        this.#recovered();
      }
    } catch (error) {
      this.#failed(reasonOf(error));
    }
    this.#isWriting = false;
  }

  /** Opens the file and appends all buffered lines, including those that were added while it was being opened. */
  async #append(): Promise<void> {
    await using file = await open(this.#path, APPEND, OWNER_ONLY);
    const found = await file.stat();
    // Refuse devices such as /dev/null: the chmod below would change their permissions for all programs.
    if (!found.isFile()) throw new Error(`${this.#path} is not a regular file`);
    const { mode, size } = found;
    // Only the owner can change the mode. A file of another user keeps the mode that its owner has chosen.
    if ((mode & OTHERS) !== 0 && found.uid === process.geteuid?.()) await file.chmod(OWNER_ONLY);
    if (size === 0) this.#isCut = false;
    const lines = this.#lines.map((line) => line.bytes);
    const bytes = Buffer.concat(this.#isCut ? [Buffer.from('\n'), ...lines] : lines);
    let written = 0;
    try {
      while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
    } finally {
      this.#took(written);
    }
  }

  /**
   * Removes the completely written lines from the buffer. A partly written line stays in the buffer and is retried as a
   * whole, because the next attempt may write to a new file.
   */
  #took(bytes: number): void {
    let rest = this.#isCut && bytes > 0 ? bytes - 1 : bytes;
    if (bytes > 0) this.#isCut = false;
    let count = 0;
    for (const line of this.#lines) {
      if (line.bytes.length > rest) break;
      rest -= line.bytes.length;
      count += 1;
    }
    for (const line of this.#lines.splice(0, count)) this.#count(line.owner, -line.bytes.length);
    if (rest > 0) this.#isCut = true;
  }

  #failed(reason: string): void {
    if (this.#fault === null)
      this.#options.log.error({ file: this.#path }, `the audit trail cannot be written now: ${reason}`);
    this.#fault = reason;
    if (this.#isStopped) return;
    this.#cancelRetry = this.#options.clock.schedule(RETRY_MS, () => {
      this.#cancelRetry = null;
      this.#begin();
    });
  }

  /** Called after a successful write. If records were dropped, logs their number, and adds that of each caller to the audit file. */
  #recovered(): void {
    if (this.#fault !== null)
      this.#options.log.info({ file: this.#path }, 'writing to the audit trail has resumed');
    this.#fault = null;
    if (this.#untold.size === 0) return;
    const dropped = [...this.#untold.values()].reduce((sum, count) => sum + count, 0);
    this.#options.log.error({ file: this.#path, dropped }, 'the audit trail lacks records');
    for (const [caller, count] of this.#untold)
      this.#push({ bytes: this.#encoded({ audit: 'dropped', caller, count }), owner: 'admin' });
    this.#untold.clear();
  }

  /** Makes a last attempt to write the buffered lines, and waits at most a second for it. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelRetry?.();
    this.#begin();
    const tooLong = new Deferred<void>();
    const cancel = this.#options.clock.schedule(STOP_MS_MAX, () => tooLong.resolve());
    await Promise.race([this.#written, tooLong.promise]);
    cancel();
  }
}

/** Returns true if the last line of the file is incomplete: the file does not end with a newline. */
async function isCut(path: string): Promise<boolean> {
  await using file = await open(path);
  const { size } = await file.stat();
  if (size === 0) return false;
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, size - 1);
  return buffer.toString() !== '\n';
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
