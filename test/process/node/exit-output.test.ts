/**
 * Tests the last output of commands before they end, with slow readers and full disks.
 * @module-tag long
 */

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { spawn } from 'node:child_process';
import { mkdtemp, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { Machine } from '../../support/faults/machine.ts';
import { buildMachineFaults } from '../../support/faults/machine-faults.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { Leftovers } from '../../support/harness/leftovers.ts';
import { startArgs } from '../../support/harness/local-node.ts';
import { initWhile } from '../../support/harness/status.ts';

const MAIN = fileURLToPath(new URL('../../../dist/bin/quorate.js', import.meta.url));
/** Longer than a process waits for its output by default. */
const SLOW_MS = 1_500;

/** A full pipe of 64 KiB that is not read before the file $GO exists. */
const FULL = 'head -c 65536 /dev/zero';
const READS_LATE = '{ until [ -e "$GO" ]; do sleep 0.1; done; tr -d "\\000" >&2; }';
/** Standard error is such a pipe. */
const SLOW_LOG_READER = `{ { ${FULL}; "$@" 2>&1 >&3; echo "exit code $?"; } | ${READS_LATE}; } 3>&1`;
const SLOW_READER = `{ ${FULL}; "$@"; } | ${READS_LATE}`;

// Guarantees: ENV-21
test.for([
  ['silent', /^error\[IO_FAILED\]: .*\n.*\nhint: .*\nexit code 7\n$/u],
  [
    'error',
    /^\{"level":"error",.*"code":"IO_FAILED",.*\}\n\{.*"code":"IO_FAILED","hint":.*\}\nexit code 7\n$/u,
  ],
] as const)(
  'after a failed sync the last words reach a reader that is slow, with the log level %s',
  { tags: ['cc'] },
  async ([logLevel, words]) => {
    await using place = await Place.make();
    const faults = buildMachineFaults(place.dir);
    if ('why' in faults) throw new Error(faults.why);
    const machine = new Machine(faults.library, place.dir, 'n1');
    const go = path.join(place.dir, 'go');
    const node = place.start(SLOW_LOG_READER, ['--log-level', logLevel], { ...machine.env, GO: go });
    const said = text(node.stderr);
    await initWhile(place, ready(node));
    machine.setSync('fails');
    const unheard = place.put().catch(() => null);
    await new Promise((resolve) => setTimeout(resolve, SLOW_MS));
    await writeFile(go, '');
    expect(await said).toMatch(words);
    await unheard;
  },
);

test('a slow reader receives the whole result', async () => {
  await using place = await Place.make();
  const go = path.join(place.dir, 'go');
  const command = place.run(SLOW_READER, ['--version'], { GO: go });
  const said = text(command.stderr);
  await new Promise((resolve) => setTimeout(resolve, SLOW_MS));
  await writeFile(go, '');
  expect(await said).toMatch(/^\d+\.\d+\.\d+\n$/u);
});

// Guarantees: ENV-28
test('a node whose log cannot be written, as on a full disk, continues to serve', {
  tags: ['linux'],
}, async () => {
  await using place = await Place.make();
  const node = place.start('exec "$@" 2>/dev/full', [], {});
  await initWhile(place, ready(node));
  expect(await place.put()).toBe(200);
});

async function ready(node: ChildProcessWithoutNullStreams): Promise<void> {
  for await (const line of node.stdout.setEncoding('utf8')) {
    if (String(line).includes('"event":"ready"')) return;
  }
  throw new Error('it ended before it was ready');
}

/** A node of a one-node cluster, and its directory. */
class Place implements AsyncDisposable {
  readonly dir: string;
  readonly client: string;
  readonly #peer: string;
  readonly #leftovers: Leftovers;

  private constructor(dir: string, [client = '', peer = '']: readonly string[], leftovers: Leftovers) {
    this.dir = dir;
    this.client = client;
    this.#peer = peer;
    this.#leftovers = leftovers;
  }

  static async make(): Promise<Place> {
    const dir = await mkdtemp(path.join(tmpdir(), 'quorate-words-'));
    const leftovers = new Leftovers();
    leftovers.addDirectory(dir);
    return new Place(dir, await freeAddresses(2), leftovers);
  }

  start(script: string, args: readonly string[], env: NodeJS.ProcessEnv): ChildProcessWithoutNullStreams {
    const plan = { id: 'n1', client: this.client, peer: this.#peer, dataDir: path.join(this.dir, 'n1') };
    return this.run(script, ['start', ...startArgs(plan, 'words', `n1=${this.#peer}`), ...args], env);
  }

  /** Runs a shell script in which `"$@"` is `quorate` with these arguments. */
  run(script: string, args: readonly string[], env: NodeJS.ProcessEnv): ChildProcessWithoutNullStreams {
    const options = { env: { ...process.env, ...env }, detached: true };
    const child = spawn('sh', ['-c', script, 'sh', process.execPath, MAIN, ...args], options);
    // Registers the process group, which contains the shell, the node and the reader.
    if (child.pid !== undefined) this.#leftovers.addProcess(-child.pid);
    return child;
  }

  async put(): Promise<number> {
    return (await fetch(`http://${this.client}/v1/kv/a`, { method: 'PUT', body: 'b' })).status;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#leftovers.close();
  }
}
