/**
 * Shows how the processor time of an operation is divided. Profiles the leader, a follower and the client
 * under one workload, and prints the time by stage and by function.
 *
 *   npm run --silent build
 *   node scripts/bench/profile.ts W3 --seconds 5 --out /tmp/profiles
 *
 * `--out` keeps the profiles. Chrome's developer tools and speedscope show them as flame graphs.
 * `--volumes`, `--peer-listen` and `--peer-host` are those of `npm run bench`.
 */
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import { figure, table } from '../../test/support/trials/figures.ts';
import { THIS_CHECKOUT } from './checkout.ts';
import { HOST_OPTIONS, hostsOf } from './contenders/hosts.ts';
import { quorateIn } from './contenders/list.ts';
import { startQuorate } from './contenders/quorate.ts';
import { generate, LOAD } from './generator.ts';
import { Inspector, type Profile } from './inspector.ts';
import { KEY_COUNT } from './keys.ts';
import type { Order } from './load-protocol.ts';
import { watchLoopShare } from './processes.ts';
import { byFunction, byStage, type Share } from './profile-summary.ts';
import { WORKLOADS } from './workloads.ts';

/** The profile of one process, with its CPU time per operation. */
interface Profiled {
  readonly who: string;
  readonly profile: Profile;
  readonly loopUs: number;
  readonly otherThreadsUs: number;
}

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seconds: { type: 'string', default: '5' },
    top: { type: 'string', default: '30' },
    out: { type: 'string' },
    ...HOST_OPTIONS,
  },
});
const workload = WORKLOADS.find((each) => each.name === (positionals[0] ?? 'W3'));
if (workload?.order === undefined) throw new Error(`unknown steady workload: ${positionals[0]}`);

const hosts = hostsOf(flags);
const quorate = quorateIn(THIS_CHECKOUT, 'this tree', hosts);

const clientDirectory = await mkdtemp(path.join(tmpdir(), 'quorate-profile-'));
/** Uses the separate modules instead of the bundle, so that the profile contains their names. */
const main = fileURLToPath(new URL('../../dist/cli/main.js', import.meta.url));
const cluster = await startQuorate({
  env: { NODE_OPTIONS: '--inspect=127.0.0.1:0' },
  main,
  hosts,
  isSecured: workload.plain !== undefined,
});
try {
  for (const each of await measure(workload.order)) await print(each);
} finally {
  await cluster.stop();
  await rm(clientDirectory, { recursive: true, force: true });
}

async function measure(order: Partial<Order>): Promise<Profiled[]> {
  const leader = await cluster.leader();
  const follower = cluster.servers.find((server) => server.id !== leader.id) ?? leader;
  const { tls } = cluster;
  const targets = [cluster.addressOf(leader)];
  const fill = await generate(quorate, 'quorate', targets, { keys: 'sequential', count: KEY_COUNT, tls });
  await fill.measured;
  const nodes = [leader, follower];
  const inspectors = await Promise.all(nodes.map((server) => Inspector.open(cluster.inspectorOf(server))));
  await Promise.all(inspectors.map((each) => each.startProfile()));
  const profiledClient = {
    ...quorate,
    generator: async () => [process.execPath, '--cpu-prof', `--cpu-prof-dir=${clientDirectory}`, LOAD],
  };
  const window = { warmupMs: 1_000, measureMs: Number(flags.seconds) * 1_000 };
  const pids = nodes.map((server) => server.pid);
  const loopShares = pids.map(watchLoopShare);
  const generator = await generate(profiledClient, 'quorate', targets, { ...order, ...window, tls }, pids);
  const { result, cpu } = await generator.measured;
  const shares = loopShares.map((shareNow) => shareNow());
  const profiles = await Promise.all(inspectors.map((each) => each.stopProfile()));
  await generator.exited;
  if (cpu === null) throw new Error('nothing was measured');
  process.stdout.write(`${workload?.name}: ${workload?.about}; `);
  process.stdout.write(`${figure(result.done / result.seconds)} ops/s while profiled, `);
  process.stdout.write(`others used ${figure(cpu.othersPercent)} % of the processors\n`);
  const leaderAfter = await cluster.leader();
  if (leaderAfter.id !== leader.id) {
    throw new Error('another node leads now: there was too little processor time');
  }
  const ofNodes = profiles.map((profile, index) => {
    const us = ((cpu.serverMs[index] ?? Number.NaN) * 1_000) / result.done;
    const loopUs = us * (shares[index] ?? Number.NaN);
    return { who: index === 0 ? 'leader' : 'follower', profile, loopUs, otherThreadsUs: us - loopUs };
  });
  const loopUs = (cpu.clientMs * 1_000) / result.done;
  return [...ofNodes, { who: 'client', profile: await clientProfile(), loopUs, otherThreadsUs: 0 }];
}

async function clientProfile(): Promise<Profile> {
  // The thread of the TypeScript loader writes a profile too. The name has the thread's ID, which is 0 for
  // the main thread.
  const name = (await readdir(clientDirectory)).find((each) => /\.0\.\d+\.cpuprofile$/u.test(each)) ?? '';
  return JSON.parse(await readFile(path.join(clientDirectory, name), 'utf8'));
}

/**
 * The samples show how the event loop's time is divided, and /proc shows the amount. On a busy machine
 * samples alone would include time in which other processes ran.
 */
async function print({ who, profile, loopUs, otherThreadsUs }: Profiled) {
  const row = ({ name, share }: Share) => [name, `${figure(100 * share)} %`, figure(share * loopUs)];
  const stages = byStage(profile).map(row);
  const functions = byFunction(profile).slice(0, Number(flags.top)).map(row);
  const head = ['of its loop', 'µs an operation'];
  const all = [['all', '100 %', figure(loopUs)], ...stages, ['(other threads)', '', figure(otherThreadsUs)]];
  process.stdout.write(`\n${table([[`${who}, by stage`, ...head], ...all])}\n`);
  process.stdout.write(`\n${table([[`${who}, hottest functions`, ...head], ...functions])}\n`);
  if (flags.out === undefined) return;
  await mkdir(flags.out, { recursive: true });
  await writeFile(path.join(flags.out, `${workload?.name}-${who}.cpuprofile`), JSON.stringify(profile));
}
