import { copyFile, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { describe, expect, test } from 'vitest';

import { writeChecksumHeader } from '../../../src/storage/contract/checksum-header.ts';
import { decodeIdentity, encodeIdentity, IDENTITY_FILE } from '../../../src/storage/directory/identity.ts';
import { fingerprint } from '../../property/storage/corrupt-files.ts';
import { startCluster } from '../../support/cluster.ts';
import { run } from '../../support/engine/command.ts';
import { freePorts } from '../../support/harness/free-ports.ts';
import { RECORDINGS, recordedVersions, unpack } from '../../support/versions/recordings.ts';
import { temporaryDirectory } from '../../unit/storage/fixtures.ts';
import { MAIN, quorate, RunningCommand } from '../cli/cli-process.ts';
import { codeBelow } from '../cli/operations/page.ts';

const SUPPORTED = recordedVersions().at(-1) ?? '';
const OLDER = (await readdir(path.join(RECORDINGS, 'unsupported'))).map((name) => `unsupported/${name}`);
const NEWER_FORMAT = 99;
const LONG = { tags: ['long'] };

type Command = readonly string[];

async function unpacked(version: string, name: 'data' | 'archive'): Promise<string> {
  return await unpack(path.join(RECORDINGS, version, `${name}.tar.gz`), await temporaryDirectory());
}

async function fileEndingIn(dir: string, end: string): Promise<string> {
  const names = await readdir(dir, { recursive: true });
  return path.join(dir, names.find((name) => name.endsWith(end)) ?? end);
}

async function edit(file: string, change: (bytes: Buffer) => void): Promise<void> {
  const bytes = await readFile(file);
  change(bytes);
  await writeFile(file, bytes);
}

/** Every command must end with this error and no other, and leave `dir` as it is. */
async function expectRejection(
  dir: string,
  commands: readonly Command[],
  code = 'FORMAT_UNSUPPORTED',
): Promise<void> {
  const before = await fingerprint(dir);
  for (const args of commands) {
    await using command = new RunningCommand(args);
    await command.waitForStderr(new RegExp(code, 'u'));
    const { code: exitCode, out, err } = await command.ended;
    expect(exitCode).not.toBe(0);
    expect(new Set(`${out}${err}`.match(/CORRUPT|REPAIRING|FORMAT_UNSUPPORTED/gu))).toEqual(new Set([code]));
    expect(await fingerprint(dir)).toEqual(before);
  }
}

/** The node has peers, so it would replace a directory that it takes for corrupt. */
async function startOn(data: string): Promise<Command> {
  const [client = '', peer = '', other = ''] = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const addresses = ['--client', client, '--peer', peer, '--peers', `n1=${peer},n2=${other}`];
  return ['start', '--id', 'n1', '--cluster', 'kept', '--data', data, ...addresses];
}

async function offlineReadersOf(data: string): Promise<readonly Command[]> {
  return [
    ...['log', 'state', 'identity', 'snapshot'].map((what) => ['inspect', what, data]),
    ['snapshot', 'save', path.join(await temporaryDirectory(), 'saved'), '--data', data],
  ];
}

async function restorersOf(source: string): Promise<readonly Command[]> {
  return [
    ['snapshot', 'verify', source],
    ['snapshot', 'restore', source, '--peers', 'n1=127.0.0.1:1', '--dir', await temporaryDirectory()],
  ];
}

function jobIn(archive: string): Command {
  return ['snapshot', 'save', archive, '--every', '1h', '--log', '--endpoints', '127.0.0.1:1'];
}

describe.each(OLDER)('the data of %s is rejected and stays as it is', (version) => {
  test('when a node starts on its directory', async () => {
    const data = await unpacked(version, 'data');
    await expectRejection(data, [await startOn(data)]);
  });

  test('when a command reads its directory, and when that has lost its identity', LONG, async () => {
    const data = await unpacked(version, 'data');
    await expectRejection(data, await offlineReadersOf(data));
    await rm(path.join(data, IDENTITY_FILE));
    await expectRejection(data, [await startOn(data)]);
  });
});

test.each(OLDER)('a backup of %s is rejected and left unchanged', async (version) => {
  const dir = path.join(RECORDINGS, version);
  await expectRejection(dir, await restorersOf(path.join(dir, 'backup.snapshot')));
});

test.each(['0.2-last', '0.3-early', '0.3-old-names'])(
  'an archive of %s is rejected, and not repaired',
  LONG,
  async (name) => {
    const archive = await unpacked(`unsupported/${name}`, 'archive');
    const log = await fileEndingIn(archive, '.log');
    await rename(log, `${log}.open`);
    await expectRejection(archive, [...(await restorersOf(archive)), jobIn(archive)]);
  },
);

/** Returns the hint with which each command fails. */
async function hintsOf(commands: readonly Command[]): Promise<string[]> {
  const hints: string[] = [];
  for (const args of commands) {
    const { err } = await quorate(args);
    // A node reports its error as the last line of its JSON log.
    const lastLine = err.trimEnd().split('\n').at(-1) ?? '';
    hints.push(args[0] === 'start' ? JSON.parse(lastLine).hint : lastLine.replace(/^hint: /u, ''));
  }
  return hints;
}

const STEPS = codeBelow(['docs/operate/development-builds.md'], 'Formats 1, 4 and 5', 'sh').map((code) =>
  code.trim(),
);
const [, , EXPORT = '', SCAN = '', IMPORT = ''] = STEPS;
const THEN_IMPORT = `then run ${IMPORT} on a new cluster. Nothing was changed. See docs/operate/development-builds.md#formats-1-4-and-5`;
const OLD_COMMAND = 'node "$old"';

test.each([
  ['0.1', '8a34df27', SCAN],
  ['0.2-early', '1fc98a68', EXPORT],
  ['0.3-early', '1492aa2a', EXPORT],
])(
  'the error for a directory of %s names commit %s and the steps of the guide',
  async (name, commit, step) => {
    const data = await unpacked(`unsupported/${name}`, 'data');
    const commands = [await startOn(data), ...(await offlineReadersOf(data))];
    const hint = `Build commit ${commit}, start the nodes with it, and use it to run ${step.replace(OLD_COMMAND, 'quorate')}; ${THEN_IMPORT}`;
    expect(await hintsOf(commands)).toEqual(commands.map(() => hint));
  },
);

function restoreHint(commits: string): string {
  return `Restore it with commit ${commits}, and export the keys to keys.jsonl; ${THEN_IMPORT}`;
}

test.each([
  ['0.1', '8a34df27 or 1fc98a68'],
  ['0.2-early', '8a34df27 or 1fc98a68'],
  ['0.3-early', '1492aa2a'],
])('the error for a backup of %s names commit %s', async (name, commits) => {
  const backup = path.join(RECORDINGS, 'unsupported', name, 'backup.snapshot');
  expect(await hintsOf(await restorersOf(backup))).toEqual([restoreHint(commits), restoreHint(commits)]);
});

test.each([
  ['0.2-last', '1fc98a68'],
  ['0.3-early', '1492aa2a'],
])('the error for the log files of %s names commit %s', LONG, async (name, commit) => {
  const archive = await unpacked(`unsupported/${name}`, 'archive');
  for (const file of await readdir(archive)) {
    if (file.endsWith('.snapshot')) await rm(path.join(archive, file));
  }
  expect(await hintsOf([['snapshot', 'verify', archive]])).toEqual([restoreHint(commit)]);
});

test('the error names no commit for another old format, or from a file that several formats share', async () => {
  const format6 = await unpacked('unsupported/0.3-old-names', 'data');
  // The watermark file of directory format 5 has version 1.
  const format5 = await unpacked('unsupported/0.3-early', 'data');
  await rm(path.join(format5, IDENTITY_FILE));
  const hint = 'Use the older version of Quorate that wrote it; nothing was changed.';
  expect(await hintsOf([await startOn(format6), await startOn(format5)])).toEqual([hint, hint]);
});

test('the steps of the guide import the keys without a lease from a scan of format 1', async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const cwd = await temporaryDirectory();
  await copyFile(path.join(RECORDINGS, 'unsupported/0.1/all.jsonl'), path.join(cwd, 'recorded'));
  const scan = SCAN.replace(`${OLD_COMMAND} scan -o json`, 'cat recorded');
  const script = `quorate() { "$NODE" "$MAIN" "$@"; }; ${scan} && ${IMPORT}`;
  const env = { NODE: process.execPath, MAIN, QUORATE_ENDPOINTS: cluster.endpoints };
  await run('sh', ['-c', script], { cwd, env });

  const db = await cluster.connect();
  expect(await db.count({ prefix: '' })).toBe(2);
  expect((await db.get('color'))?.text()).toBe('blue');
  expect((await db.get(Uint8Array.of(0, 255)))?.value.toHex()).toBe('ff000a');
});

test.each([
  ['.identity', SUPPORTED, undefined],
  ['.access', SUPPORTED, undefined],
  // The directories of later recordings have no snapshot.
  ['.manifest', '0.3', undefined],
  ['.watermark', SUPPORTED, 4_096],
])('a directory whose file *%s has a newer format is rejected', LONG, async (end, version, recordBytes) => {
  const data = await unpacked(version, 'data');
  await edit(await fileEndingIn(data, end), (bytes) =>
    writeChecksumHeader(bytes.subarray(0, recordBytes), NEWER_FORMAT),
  );
  await expectRejection(data, [await startOn(data), ['inspect', 'log', data]]);
});

test('a directory of a newer feature level is rejected by every command', LONG, async () => {
  const data = await unpacked(SUPPORTED, 'data');
  const file = path.join(data, IDENTITY_FILE);
  const identity = decodeIdentity(await readFile(file), data);
  const membership = { voters: [], outgoing: [], learners: [], roster: [], level: 99_000 };
  await writeFile(file, encodeIdentity({ ...identity, membership: { index: 1, membership } }));
  await expectRejection(data, [await startOn(data), ...(await offlineReadersOf(data))]);
});

test.each([
  ['manifest', '.snapshot', (file: Buffer) => file.subarray(20, 20 + file.readUInt32BE(16))],
  ['page', '.log', (file: Buffer) => file.subarray(0, 66)],
  ['summary', '.log', (file: Buffer) => file.subarray(-4 - file.readUInt32BE(file.length - 4), -4)],
])(
  'in an archive, a %s with another version is corrupt unless its checksum agrees',
  LONG,
  async (_, end, recordOf) => {
    const archive = await unpacked(SUPPORTED, 'archive');
    const file = await fileEndingIn(archive, end);
    await edit(file, (bytes) => recordOf(bytes).writeUInt8(NEWER_FORMAT, 4));
    await expectRejection(archive, await restorersOf(archive), 'CORRUPT');
    await edit(file, (bytes) => writeChecksumHeader(recordOf(bytes), NEWER_FORMAT));
    await expectRejection(archive, await restorersOf(archive));
  },
);

test('an export of another format is rejected before a key is written', LONG, async () => {
  await using cluster = await startCluster({ nodes: 1 });
  const input = '{"format":"quorate-keys-2"}\n{"key":"a","value":"b"}\n{"end":true}\n';
  const { err } = await quorate(['import', '-', '--endpoints', cluster.endpoints], { input });
  expect(err).toContain('FORMAT_UNSUPPORTED');
  expect(await (await cluster.connect()).count({ prefix: '' })).toBe(0);
});
