/**
 * Checks that a power cut loses no acknowledged write:
 * `node scripts/campaigns/powercuts.ts --cuts 50`
 *
 * A cluster of real processes writes under load. At random moments, all its disks are copied in the state
 * that a power cut of all machines would leave (test/faults/powercuts/disks.ts), and nodes are started from
 * the copies. Every write that was acknowledged before must exist with its revision and value, and the nodes
 * must have the same state. Then the original cluster continues.
 *
 *   --cuts N             default 10
 *   --nodes N            3 (default) or 5
 *   --file-system NAME   of the disks: ext4 (default) or xfs
 *   --seed S             repeats the same moments; random and printed by default
 *   --no-fsync           proves that the check can fail: the nodes' syncs do nothing
 *
 * Needs root on Linux, and installs missing tools on Debian. The last line is JSON. Exits with 1 if a write
 * was lost; with --no-fsync, if none was lost.
 */
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';

import { MachineRoom } from '../../test/faults/powercuts/disks.ts';
import { PowerCutsUnsupported, provideDiskTools } from '../../test/faults/powercuts/missing.ts';
import { runPowerCuts, type Verdict } from '../../test/faults/powercuts/run-power-cuts.ts';
import { numberOf } from '../../test/support/number-of.ts';

const COMPLAINTS_SHOWN = 3;

const { values } = parseArgs({
  options: {
    cuts: { type: 'string', default: '10' },
    nodes: { type: 'string', default: '3' },
    'file-system': { type: 'string', default: 'ext4' },
    seed: { type: 'string', default: String(randomInt(2 ** 31)) },
    'no-fsync': { type: 'boolean', default: false },
  },
});
const fileSystem = values['file-system'];
if (fileSystem !== 'ext4' && fileSystem !== 'xfs') throw new Error('--file-system is ext4 or xfs');
const plan = {
  cuts: numberOf('--cuts', values.cuts),
  nodes: numberOf('--nodes', values.nodes),
  seed: numberOf('--seed', values.seed),
  noFsync: values['no-fsync'],
};

try {
  await provideDiskTools(print);
  const room = await MachineRoom.open(fileSystem);
  try {
    print(`power cuts: seed ${plan.seed}, disks in ${room.dir}`);
    process.exitCode = await play(room);
  } finally {
    await room.close();
  }
} catch (error) {
  if (!(error instanceof PowerCutsUnsupported)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 1;
}

/** Runs the power cuts, and returns the exit code. */
async function play(room: MachineRoom): Promise<number> {
  const total = { acknowledged: 0, lost: 0, cutsWithLosses: 0 };
  await runPowerCuts(room, plan, (verdict) => {
    print(lineOf(verdict));
    total.acknowledged = verdict.acknowledged;
    total.lost += verdict.lost;
    if (verdict.complaints.length > 0) total.cutsWithLosses += 1;
  });
  print(JSON.stringify({ ...plan, fileSystem, ...total }));
  return total.cutsWithLosses > 0 === plan.noFsync ? 0 : 1;
}

function lineOf({ cut, afterMs, againAfterMs, acknowledged, lost, complaints }: Verdict) {
  const again = againAfterMs === null ? '' : `, and again ${againAfterMs} ms after the nodes were started`;
  const shown = complaints.slice(0, COMPLAINTS_SHOWN).map((complaint) => `\n    ✗ ${complaint}`);
  return `  cut ${cut}, ${afterMs} ms under load${again}: ${lost} of ${acknowledged} acknowledged writes lost${shown.join('')}`;
}

function print(line: string) {
  process.stdout.write(`${line}\n`);
}
