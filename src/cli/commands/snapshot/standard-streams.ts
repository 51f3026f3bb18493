/** Writes a snapshot to standard output and reads one from standard input, for a FILE of `-`. */
import { fstatSync, fsyncSync, writeFileSync } from 'node:fs';
import { addAbortSignal } from 'node:stream';

import { streamSource } from '../../../restore/backups/byte-source.ts';
import {
  type BackupSource,
  decodeBackup,
  type LoadedSnapshot,
} from '../../../restore/backups/new-cluster.ts';
import { readBackup } from '../../../restore/backups/read-backup.ts';
import { invalidArgumentError, QuorateError, wrapError } from '../../../wire/errors.ts';
import { withHint } from '../../terminal/format-error.ts';
import type { Io } from '../../terminal/io.ts';
import { progressOf } from '../../terminal/progress.ts';
import { verifyWithProgress } from './save-progress.ts';

const INCOMPLETE_HINT = 'the output is incomplete, and cannot be restored. Discard it and rerun the command';

export class SnapshotOutput {
  readonly #io: Io;
  readonly #interrupt: AbortSignal;
  /** The descriptor of standard output if that is a regular file. */
  readonly #file: number | null;
  #bytes = 0;

  /** Throws INVALID_ARGUMENT if standard output is a terminal. */
  constructor(io: Io, interrupt: AbortSignal) {
    const { isTTY, fd } = io.stdout;
    if (isTTY === true) {
      const hint = 'specify a file, or use a pipe as shown in quorate snapshot save --help';
      throw invalidArgumentError('cannot write a snapshot to a terminal', hint);
    }
    progressOf(io.stderr).ignorePipe();
    this.#io = io;
    this.#interrupt = interrupt;
    this.#file = fd !== undefined && fstatSync(fd).isFile() ? fd : null;
  }

  get isEmpty(): boolean {
    return this.#bytes === 0;
  }

  /**
   * Writes a snapshot file and checks it on the way. The last piece is held back until the check has passed,
   * so the output of a failed command is never a valid snapshot.
   */
  async write(pieces: AsyncIterable<Uint8Array>): Promise<void> {
    let held: Uint8Array = new Uint8Array(0);
    const writeHeld = (): Promise<void> => this.#writePiece(held);
    async function* passOn(): AsyncGenerator<Uint8Array> {
      for await (const piece of pieces) {
        await writeHeld();
        held = Buffer.from(piece);
        yield held;
      }
    }
    try {
      const { revision, clusterId } = await verifyWithProgress('the snapshot', passOn(), this.#io.stderr);
      await writeHeld();
      await this.#orFail(() => (this.#file === null ? undefined : fsyncSync(this.#file)));
      this.#io.stderr.write(`saved revision ${revision} of cluster ${clusterId}: ${this.#bytes} bytes\n`);
    } catch (error) {
      throw QuorateError.is(error) && !this.isEmpty ? withHint(error, INCOMPLETE_HINT) : error;
    }
  }

  async #writePiece(piece: Uint8Array): Promise<void> {
    if (piece.length === 0) return;
    this.#bytes += piece.length;
    // Node's stream for a file does not notice that a full disk has taken only a part of a write.
    await this.#orFail(() => (this.#file === null ? this.#send(piece) : writeFileSync(this.#file, piece)));
  }

  #send(piece: Uint8Array): Promise<void> {
    const interrupt = this.#interrupt;
    interrupt.throwIfAborted();
    return new Promise((resolve, reject) => {
      const giveUp = (): void => reject(interrupt.reason);
      interrupt.addEventListener('abort', giveUp);
      this.#io.stdout.write(piece, (error) => {
        interrupt.removeEventListener('abort', giveUp);
        if (Error.isError(error)) reject(error);
        else resolve();
      });
    });
  }

  /**
   * Rejects with IO_FAILED if `write` fails. Unlike for other commands, a reader that has exited is a
   * failure.
   */
  async #orFail(write: () => void | Promise<void>): Promise<void> {
    try {
      await write();
    } catch (cause) {
      throw wrapError('IO_FAILED', 'failed to write to standard output', cause, { outcome: 'not-applied' });
    }
  }
}

/** Returns the snapshot on standard input. Throws INVALID_ARGUMENT if that is a terminal. */
export function standardInputSource(
  { stdin, stderr }: Io,
  interrupt: AbortSignal,
): BackupSource<LoadedSnapshot> {
  if (stdin.isTTY === true) {
    const hint = 'specify a file, or use a pipe: gunzip <backup.snapshot.gz | quorate snapshot verify -';
    throw invalidArgumentError('cannot read a snapshot from a terminal', hint);
  }
  let isRead = false;
  return async (options) => {
    // A restore loads the state again only after its temporary file has filled the disk.
    if (isRead) throw new QuorateError('NO_SPACE', 'the disk is full');
    isRead = true;
    try {
      // Until its first bytes arrive, the command that writes them may be asking for a password.
      const pause = progressOf(stderr).pause();
      await using backup = await readBackup(
        'standard input',
        streamSource(addAbortSignal(interrupt, stdin)),
      ).finally(() => pause[Symbol.dispose]());
      return await decodeBackup(backup, options, interrupt);
    } catch (error) {
      if (!QuorateError.is(error) || error.code !== 'CORRUPT') throw error;
      throw withHint(error, 'decrypt and decompress it first, and check that this step succeeded');
    }
  };
}
