/**
 * Runs a bundled program with the bytecode that V8 compiled when the same command last ran. The compile cache
 * of Node.js would save little: it is made before a file runs, when V8 has compiled none of its functions.
 *
 * V8 trusts bytecode. It checks only its own version and flags, and the length of the source. So:
 *
 *   risk                                          protection
 *   another user supplies the code                the directory and the file must be private to this user
 *   the program or Node.js has changed            the name of the file depends on both
 *   the file is incomplete or corrupt             it starts with a checksum
 *
 * A command works without its cache, so no failure to read or write one is reported.
 *
 * A cache in the package would fit only one build of Node.js. A startup snapshot needs a flag of Node.js, and
 * therefore a second process.
 */
import { hash } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Script } from 'node:vm';

import { commandOf } from './select-program.ts';
import { EXIT } from './terminal/exit-codes.ts';

/** Each file has 1 to 2 MB. The oldest are deleted. */
export const MAX_CACHE_FILES = 16;
/** V8 discards the bytecode that a process has not used for a while, so a long run leaves a poor cache. */
const MAX_RUN_SECONDS = 10;
const CHECKSUM_BYTES = 20;

/** Runs `file`, whose text is a function of `require` and its own path. Its code must be ASCII. */
export function runWithCodeCache(file: string, require: NodeJS.Require): void {
  const cacheFile = attempt(() => cacheFileOf(file, process.argv.slice(2)));
  const cachedData = cacheFile === undefined ? undefined : attempt(() => readCache(cacheFile));
  const script = new Script(fs.readFileSync(file, 'latin1'), { filename: file, cachedData });
  if (cacheFile !== undefined && script.cachedDataRejected !== false) {
    // Not at `exit`, where the write would delay other listeners, such as the one that kills the command of
    // `quorate lock`.
    process.once('beforeExit', () => {
      // After a usage error, most of the command has not been compiled.
      if (process.exitCode === EXIT.usage || process.uptime() > MAX_RUN_SECONDS) return;
      attempt(() => writeCache(cacheFile, script));
    });
  }
  script.runInThisContext()(require, file);
}

/** Returns undefined if no cache may be used. Windows has no user IDs by which to check the owner. */
function cacheFileOf(program: string, args: readonly string[]): string | undefined {
  const { env, execArgv, execPath, geteuid, version } = process;
  if (geteuid === undefined || env['NODE_DISABLE_COMPILE_CACHE'] !== undefined) return undefined;
  const dir = path.join(tmpdir(), `quorate-code-cache-${geteuid()}`);
  attempt(() => fs.mkdirSync(dir, { mode: 0o700 }));
  const stats = fs.lstatSync(dir);
  if (!stats.isDirectory() || !isPrivate(stats)) return undefined;
  // Unlike the modification time, which npm and tar set, `ctime` differs after every change to a file.
  const files = [program, execPath].map((file) => {
    const { ino, size, ctimeMs } = fs.statSync(file);
    return [file, ino, size, ctimeMs];
  });
  const isHelp = args.includes('--help') || args.includes('-h');
  const key = [files, version, execArgv, env['NODE_OPTIONS'], isHelp ? 'help' : commandOf(args)];
  return path.join(dir, hash('sha1', JSON.stringify(key)));
}

function isPrivate({ uid, mode }: fs.Stats): boolean {
  return uid === process.geteuid?.() && (mode & 0o077) === 0;
}

function readCache(file: string): Buffer | undefined {
  // The open file is checked too, because the directory may have been replaced since its check.
  const descriptor = fs.openSync(file, fs.constants.O_RDONLY | fs.constants.O_NOFOLLOW);
  try {
    if (!isPrivate(fs.fstatSync(descriptor))) return undefined;
    const content = fs.readFileSync(descriptor);
    const code = content.subarray(CHECKSUM_BYTES);
    return checksumOf(code).equals(content.subarray(0, CHECKSUM_BYTES)) ? code : undefined;
  } finally {
    fs.closeSync(descriptor);
  }
}

/** Writes in place. A command that reads the file meanwhile finds a wrong checksum, and does without it. */
function writeCache(file: string, script: Script): void {
  const dir = path.dirname(file);
  fs.rmSync(file, { force: true });
  const newestFirst = fs
    .readdirSync(dir)
    .map((name) => path.join(dir, name))
    .map((other) => ({ other, writtenAtMs: fs.lstatSync(other).mtimeMs }))
    .toSorted((a, b) => b.writtenAtMs - a.writtenAtMs);
  for (const { other } of newestFirst.slice(MAX_CACHE_FILES - 1)) fs.rmSync(other, { force: true });
  const code = script.createCachedData();
  fs.writeFileSync(file, Buffer.concat([checksumOf(code), code]), { flag: 'wx', mode: 0o600 });
}

function checksumOf(code: Buffer): Buffer {
  return hash('sha1', code, 'buffer');
}

function attempt<T>(action: () => T): T | undefined {
  try {
    return action();
  } catch {
    return undefined;
  }
}
