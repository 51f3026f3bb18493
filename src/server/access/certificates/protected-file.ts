/**
 * Reads files that control access, such as keys and tokens. A world-writable file is rejected, because any
 * user of the machine could edit it to gain access.
 */
import { constants } from 'node:fs';

import { open } from '../../../base/open-file.ts';
import { shellQuote } from '../../../base/printable.ts';
import { decodePemFile } from '../../../input/text-file.ts';
import { errorWithHint, QuorateError, wrapError } from '../../../wire/errors.ts';

const OTHERS_WRITE = 0o002;
const OTHERS_READ = 0o004;

export interface ProtectedFile {
  readonly text: string;
  /** Every user of this machine can read the file. */
  readonly isWorldReadable: boolean;
}

/**
 * Reads a file. Rejects with RESOURCE_UNAVAILABLE if it is unreadable, and with CONFIG_INVALID if it is
 * world-writable or not a regular file. `what` describes the file in the error message, and `hint` is added
 * to that error.
 */
export async function readProtectedFile(file: string, what: string, hint?: string): Promise<ProtectedFile> {
  try {
    // Without O_NONBLOCK, opening a named pipe would block a thread of Node.js until the pipe has a writer.
    await using opened = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const found = await opened.stat();
    if (!found.isFile()) {
      const pipeHint = 'use a regular file, not a pipe: the node rereads it every second';
      throw errorWithHint('CONFIG_INVALID', `${file} is not a regular file`, pipeHint);
    }
    // Skip the check on Windows, which has no Unix permission bits: Node.js reports every file as
    // world-writable.
    const permissions = process.platform === 'win32' ? 0 : found.mode & 0o777;
    if ((permissions & OTHERS_WRITE) !== 0) {
      const message = `${file} is world-writable (mode ${permissions.toString(8)})`;
      throw errorWithHint('CONFIG_INVALID', message, `chmod o-w ${shellQuote(file)}`);
    }
    return {
      text: decodePemFile(await opened.readFile()),
      isWorldReadable: (permissions & OTHERS_READ) !== 0,
    };
  } catch (cause) {
    if (QuorateError.is(cause)) throw cause;
    throw wrapError('RESOURCE_UNAVAILABLE', `failed to read ${what}`, cause, {
      details: hint === undefined ? {} : { hint },
    });
  }
}
