/**
 * Writes the audit log to a dedicated file. The file is opened for each batch of lines, so it may be renamed,
 * replaced or deleted at any time (logrotate with `create`). While the disk is slow or full, lines are
 * buffered up to a limit. Further lines are dropped and counted for each principal, and the node keeps
 * running. The limit depends on the line, so that a principal that floods the audit log loses only its own
 * writes and rejections:
 *
 *   a line                                          is dropped when this much waits
 *   of a principal with more than 64 KiB waiting    4 MiB
 *   of another principal                            6 MiB
 *   about an administrative action                  12 MiB. Long before, the node rejects such actions if they can
 *                                                   come in bulk (request-auditor.ts)
 */
import { constants } from 'node:fs';

import type { Cancel, Clock, Millis } from '../../../base/clock.ts';
import { open } from '../../../base/open-file.ts';
import { messageOf } from '../../../base/thrown.ts';
import { withoutPool } from '../../../wire/bytes/unpooled.ts';
import { errorWithHint } from '../../../wire/errors.ts';
import type { AuditRecord } from '../../host/audit.ts';
import type { Logger } from '../../host/logger.ts';
import { counterKeyFor } from './counter-key.ts';

const OWNER_ONLY = 0o600;
const GROUP_AND_OTHERS = 0o077;
/** Without O_NONBLOCK, opening a named pipe would block a thread of Node.js until the pipe has a reader. */
const APPEND = constants.O_WRONLY | constants.O_CREAT | constants.O_APPEND | constants.O_NONBLOCK;

export const MAX_WAITING_BYTES = 4 * 1_024 * 1_024;
const LIGHT_USER = { ownBytes: 64 * 1_024, maxWaitingBytes: 1.5 * MAX_WAITING_BYTES };
const MAX_ADMIN_WAITING_BYTES = 3 * MAX_WAITING_BYTES;
const RETRY_MS: Millis = 1_000;
const MAX_STOP_MS: Millis = 1_000;

export interface AuditFileOptions {
  readonly clock: Pick<Clock, 'schedule'>;
  readonly log: Logger;
  /** The time of day, in milliseconds since 1970. */
  readonly wallNow: () => Millis;
  /** The id of this node, which is added to each line of the file. */
  readonly node: string;
}

/** The fields of a record that decide whether it may be dropped. */
type RecordDropFields = Partial<Pick<AuditRecord, 'audit' | 'principal'>>;

interface BufferedLine {
  readonly bytes: Buffer;
  /** The principal whose waiting bytes include this line, or `admin` for every administrative line. */
  readonly owner: string;
}

export class AuditFile {
  readonly #path: string;
  readonly #options: AuditFileOptions;
  readonly #lines: BufferedLine[] = [];
  #waitingBytes = 0;
  readonly #waitingBytesOf = new Map<string, number>();
  /** True if the last line in the file is incomplete, which happens after a full disk or a crash. */
  #hasPartialLine = false;
  #dropped = 0;
  /**
   * For each principal, the number of dropped records whose loss has not been noted in the audit file yet.
   */
  readonly #unreportedDrops = new Map<string, number>();
  #writeError: string | null = null;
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
      file.#hasPartialLine = await endsWithPartialLine(path);
    } catch (cause) {
      const hint = 'check that the directory exists and is writable by this user';
      const message = `failed to write the audit log: ${messageOf(cause)}`;
      throw errorWithHint('RESOURCE_UNAVAILABLE', message, hint, { cause });
    }
    return file;
  }

  get dropped(): number {
    return this.#dropped;
  }

  get adminWaitingBytes(): number {
    return this.#waitingBytesOf.get('admin') ?? 0;
  }

  write(record: AuditRecord | (RecordDropFields & Readonly<Record<string, unknown>>)): void {
    const { audit, principal = '*' } = record;
    const line = { bytes: this.#encode(record), owner: audit === 'admin' ? audit : principal };
    if (this.#waitingBytes + line.bytes.length > this.#bufferLimitFor(line)) return this.#drop(principal);
    this.#push(line);
    if (this.#cancelRetry === null) this.#startWriting();
  }

  #bufferLimitFor({ owner }: BufferedLine): number {
    if (owner === 'admin') return MAX_ADMIN_WAITING_BYTES;
    const isLightUser = (this.#waitingBytesOf.get(owner) ?? 0) <= LIGHT_USER.ownBytes;
    return isLightUser ? LIGHT_USER.maxWaitingBytes : MAX_WAITING_BYTES;
  }

  #encode(record: object): Buffer {
    const time = new Date(this.#options.wallNow()).toISOString();
    return withoutPool(() =>
      Buffer.from(`${JSON.stringify({ time, node: this.#options.node, ...record })}\n`),
    );
  }

  #push(line: BufferedLine): void {
    this.#lines.push(line);
    this.#addWaitingBytes(line.owner, line.bytes.length);
  }

  #addWaitingBytes(owner: string, bytes: number): void {
    this.#waitingBytes += bytes;
    const ownBytes = (this.#waitingBytesOf.get(owner) ?? 0) + bytes;
    if (ownBytes === 0) this.#waitingBytesOf.delete(owner);
    else this.#waitingBytesOf.set(owner, ownBytes);
  }

  #drop(principal: AuditRecord['principal']): void {
    this.#dropped += 1;
    const name = counterKeyFor(principal, this.#unreportedDrops);
    const before = this.#unreportedDrops.get(name) ?? 0;
    this.#unreportedDrops.set(name, before + 1);
    // Name the principal in the log immediately, because the node may exit before the file can be written
    // again.
    if (before > 0) return;
    const reason = this.#writeError ?? 'the disk is too slow';
    this.#options.log.error({ file: this.#path, principal: name }, `dropping audit log records: ${reason}`);
  }

  #startWriting(): void {
    if (this.#isWriting) return;
    this.#isWriting = true;
    this.#written = this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    try {
      while (this.#lines.length > 0) {
        await this.#append();
        this.#onWriteSucceeded();
      }
    } catch (error) {
      this.#onWriteFailed(messageOf(error));
    }
    this.#isWriting = false;
  }

  /**
   * Opens the file and appends all buffered lines, including those that were added while it was being opened.
   */
  async #append(): Promise<void> {
    await using file = await open(this.#path, APPEND, OWNER_ONLY);
    const found = await file.stat();
    // Reject devices such as /dev/null: the chmod below would change their permissions for all processes.
    if (!found.isFile()) throw new Error(`${this.#path} is not a regular file`);
    const { mode, size } = found;
    // Only the owner can change the mode. A file of another user keeps the mode that its owner has chosen.
    if ((mode & GROUP_AND_OTHERS) !== 0 && found.uid === process.geteuid?.()) await file.chmod(OWNER_ONLY);
    if (size === 0) this.#hasPartialLine = false;
    const lines = this.#lines.map((line) => line.bytes);
    const bytes = Buffer.concat(this.#hasPartialLine ? [Buffer.from('\n'), ...lines] : lines);
    let written = 0;
    try {
      while (written < bytes.length) written += (await file.write(bytes, written)).bytesWritten;
    } finally {
      this.#removeWritten(written);
    }
  }

  /**
   * Removes the completely written lines from the buffer. A partly written line stays in the buffer and is
   * retried as a whole, because the next attempt may write to a new file.
   */
  #removeWritten(bytes: number): void {
    let rest = this.#hasPartialLine && bytes > 0 ? bytes - 1 : bytes;
    if (bytes > 0) this.#hasPartialLine = false;
    let count = 0;
    for (const line of this.#lines) {
      if (line.bytes.length > rest) break;
      rest -= line.bytes.length;
      count += 1;
    }
    for (const line of this.#lines.splice(0, count)) this.#addWaitingBytes(line.owner, -line.bytes.length);
    if (rest > 0) this.#hasPartialLine = true;
  }

  #onWriteFailed(reason: string): void {
    if (this.#writeError === null) {
      this.#options.log.error({ file: this.#path }, `audit log write failed: ${reason}`);
    }
    this.#writeError = reason;
    if (this.#isStopped) return;
    this.#cancelRetry = this.#options.clock.schedule(RETRY_MS, () => {
      this.#cancelRetry = null;
      this.#startWriting();
    });
  }

  /**
   * Called after a successful write. If records were dropped, logs their number, and adds that of each
   * principal to the audit file.
   */
  #onWriteSucceeded(): void {
    if (this.#writeError !== null) this.#options.log.info({ file: this.#path }, 'audit log writes resumed');
    this.#writeError = null;
    if (this.#unreportedDrops.size === 0) return;
    const dropped = [...this.#unreportedDrops.values()].reduce((sum, count) => sum + count, 0);
    this.#options.log.error({ file: this.#path, dropped }, 'the audit log is missing records');
    for (const [principal, count] of this.#unreportedDrops) {
      this.#push({ bytes: this.#encode({ audit: 'dropped', principal, count }), owner: 'admin' });
    }
    this.#unreportedDrops.clear();
  }

  /** Makes a last attempt to write the buffered lines, and waits at most a second for it. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#cancelRetry?.();
    this.#startWriting();
    const tooLong = Promise.withResolvers<void>();
    const cancel = this.#options.clock.schedule(MAX_STOP_MS, () => tooLong.resolve());
    await Promise.race([this.#written, tooLong.promise]);
    cancel();
  }
}

/** Returns true if the last line of the file is incomplete: the file does not end with a newline. */
async function endsWithPartialLine(path: string): Promise<boolean> {
  await using file = await open(path);
  const { size } = await file.stat();
  if (size === 0) return false;
  const { buffer } = await file.read(Buffer.alloc(1), 0, 1, size - 1);
  return buffer.toString() !== '\n';
}
