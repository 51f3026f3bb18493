/** Compares the processor time of `quorate get` with that of an empty Node.js program. */
import { run } from '../../../test/support/engine/command.ts';
import { median } from '../../../test/support/trials/figures.ts';
import { commandLineOf } from '../checkout.ts';
import type { Figures } from '../figure-names.ts';
import { keyOf } from '../keys.ts';
import type { Trial } from './contract.ts';

const RUNS = 3;
/** Prints the user and system time of a command in seconds. Node.js cannot read these for a child. */
const TIMED = 'TIMEFORMAT="%3U %3S"; { time "$@" >/dev/null; } 2>&1';

export async function commandLine({ contender: { checkout }, instance }: Trial): Promise<Figures> {
  if (checkout === undefined) throw new Error('this contender is not Quorate');
  const endpoints = instance.servers.map((server) => instance.addressOf(server)).join(',');
  const empty: number[] = [];
  const get: number[] = [];
  for (let turn = 0; turn < RUNS; turn += 1) {
    empty.push(await cpuMsOf(['/dev/null']));
    get.push(await cpuMsOf([commandLineOf(checkout), 'get', keyOf(0), '--endpoints', endpoints]));
  }
  return { timesEmpty: median(get) / median(empty), commandCpuMs: median(get), emptyCpuMs: median(empty) };
}

/** Returns the CPU time of Node.js when it runs with these arguments. */
async function cpuMsOf(args: readonly string[]) {
  const printed = await run('bash', ['-c', TIMED, 'bash', process.execPath, ...args], {
    env: { LC_ALL: 'C' },
  });
  const [user, system] = printed.trim().split(/\s/u).slice(-2);
  return 1_000 * (Number(user) + Number(system));
}
