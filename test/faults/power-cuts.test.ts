/** @module-tag power-cuts */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { readdir, readFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { waitFor } from '../support/harness/wait-for.ts';
import { report } from '../support/report.ts';
import { MachineRoom } from './powercuts/disks.ts';
import { type Plan, runPowerCuts, type Verdict } from './powercuts/run-power-cuts.ts';

const SCRIPT = fileURLToPath(new URL('../../scripts/campaigns/powercuts.ts', import.meta.url));
/**
 * Three cuts after less than a second each. The second one is followed by another while the nodes restart.
 */
const SEED = 75;

// Guarantees: SAFETY-2
test('after three power cuts of all nodes under load, every acknowledged write exists', async () => {
  const verdicts = await play({ cuts: 3, nodes: 3, seed: SEED });
  expect(verdicts.flatMap(({ complaints }) => complaints)).toEqual([]);
  expect(verdicts.map(({ againAfterMs }) => againAfterMs !== null)).toEqual([false, true, false]);
});

// Guarantees: LIMIT-2
test('nodes whose syncs do nothing lose acknowledged writes in the same power cuts', {
  tags: ['long', 'cc'],
}, async () => {
  const [verdict] = await play({ cuts: 1, nodes: 3, seed: SEED, noFsync: true });
  expect(verdict?.lost).toBeGreaterThan(0);
});

test('a script that is killed under load leaves no mounted disk, running node or file', {
  tags: ['long'],
}, async () => {
  await killedOnce('three nodes run', async (dir) => {
    const nodes = (await commandsWith(dir)).filter((command) => command.includes('--data'));
    return nodes.length === 3;
  });
});

test('a script that is killed while it mounts its disks leaves nothing behind either', {
  tags: ['long'],
}, async () => {
  await killedOnce('it mounts the first', (dir) => existsSync(`${dir}/rack-1-disk-1`));
});

/** Fails unless everything that the script has started is cleaned up. */
async function killedOnce(what: string, reached: (dir: string) => boolean | Promise<boolean>): Promise<void> {
  const script = spawn(process.execPath, [SCRIPT, '--cuts', '1000'], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const said: string[] = [];
  createInterface({ input: script.stdout }).on('line', (line) => said.push(line));
  const dir = await waitFor(
    'the script mounts its disks',
    () => /disks in (\S+)$/u.exec(said.join('\n'))?.[1],
    60_000,
  );
  await waitFor(what, async () => (await reached(dir)) || undefined, 30_000);
  script.kill('SIGKILL');
  await once(script, 'exit');
  await waitFor('its children exit', async () => (await commandsWith(dir)).length === 0 || undefined);
  await waitFor('its files are deleted', () => !existsSync(dir) || undefined);
  await waitFor('its disks are detached', () => devicesWith(dir) === '' || undefined);
}

async function play(plan: Plan): Promise<readonly Verdict[]> {
  const room = await MachineRoom.open('ext4');
  const verdicts: Verdict[] = [];
  try {
    await runPowerCuts(room, plan, (verdict) => verdicts.push(verdict));
  } finally {
    await room.close();
  }
  report(verdicts.map(({ acknowledged, lost }) => `${lost} of ${acknowledged} writes lost`).join(', '));
  return verdicts;
}

async function commandsWith(argument: string): Promise<readonly string[]> {
  const ids = (await readdir('/proc')).filter((name) => /^\d+$/u.test(name));
  const commands = await Promise.all(
    ids.map((id) => readFile(`/proc/${id}/cmdline`, 'utf8').catch(() => '')),
  );
  return commands.filter((command) => command.includes(argument));
}

/**
 * The disks are on one device whose file is in the directory. The device disappears after all disks have been
 * removed.
 */
function devicesWith(dir: string): string {
  const devices = spawnSync('losetup', ['--all'], { encoding: 'utf8' }).stdout.split('\n');
  return devices.filter((line) => line.includes(dir)).join('\n');
}
