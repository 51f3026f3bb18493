/**
 * Profiles the nodes and one SDK client process in each phase of the fleet workload, and prints the hottest
 * functions.
 *
 *   npm run --silent build && node scripts/bench/fleet-profile.mjs --clients 2000 --out /tmp/profiles
 *
 * `--phases` selects among steady, change, freeze and kill. `--go` uses etcd's Go client, and profiles only
 * the nodes. `--checkout` names another built checkout. The profile of a fault ends when the change has
 * reached every client, and omits the failed leader.
 */
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { parseArgs } from 'node:util';

import { figure, table } from '../../test/support/trials/figures.mjs';
import { THIS_CHECKOUT } from './checkout.mjs';
import { startQuorate } from './contenders/quorate.mjs';
import { Fleet } from './fleet/fleet.mjs';
import { Inspector } from './inspector.mjs';
import { readCpu } from './processes.mjs';
import { byFunction, byStage } from './profile-summary.mjs';
import { measureFleet } from './scenarios/quiet-fleet.mjs';

/** @typedef {import('./scenarios/quiet-fleet.mjs').Phase} Phase */

/** Longer than the default, because four processes are sampled at once. */
const INTERVAL_US = 1_000;

const { values: flags } = parseArgs({
  options: {
    clients: { type: 'string', default: '2000' },
    phases: { type: 'string', default: 'steady,change,freeze,kill' },
    go: { type: 'boolean', default: false },
    checkout: { type: 'string', default: THIS_CHECKOUT },
    'warm-up': { type: 'string', default: '10' },
    seconds: { type: 'string', default: '10' },
    top: { type: 'string', default: '15' },
    out: { type: 'string' },
  },
});
const checkout = path.resolve(flags.checkout);

/** Uses the separate modules instead of the bundle, so that the profile contains their names. */
const main = path.join(checkout, 'dist/cli/main.js');
const instance = await startQuorate({ checkout, main, env: { NODE_OPTIONS: '--inspect=127.0.0.1:0' } });
try {
  const targets = instance.servers.map(instance.addressOf);
  const trial = {
    instance,
    warmupMs: Number(flags['warm-up']) * 1_000,
    measureMs: Number(flags.seconds) * 1_000,
  };
  const figures = await Fleet.run(
    { clients: Number(flags.clients), client: flags.go ? 'go' : 'sdk', targets, checkout, isInspected: true },
    (fleet) => measureFleet(fleet, trial, (phase, measure) => profile(fleet, phase, measure)),
  );
  const rows = Object.entries(figures).map(([name, value]) => [name, figure(value)]);
  process.stdout.write(`\n${table([['while profiled', ''], ...rows])}\n`);
} finally {
  await instance.stop();
}

/** @template T @param {Fleet} fleet @param {Phase} phase @param {() => Promise<T>} measure */
async function profile(fleet, phase, measure) {
  if (!flags.phases.split(',').includes(phase.name)) return await measure();
  const stops = await Promise.all(subjectsOf(fleet, phase).map(startProfile));
  const result = await measure();
  for (const each of await Promise.all(stops.map((stop) => stop()))) await print(each);
  return result;
}

/** @param {Fleet} fleet @param {Phase} phase */
function subjectsOf(fleet, { name, leader }) {
  const isFault = name === 'freeze' || name === 'kill';
  const nodes = instance.servers
    .filter(({ id }) => !isFault || id !== leader.id)
    .map(({ id, pid }) => ({
      who: `${name}-${id === leader.id ? 'leader' : id}`,
      pid,
      url: instance.inspectorOf({ id }),
    }));
  const [client] = fleet.processes;
  const url = client?.status.inspectorUrl;
  return client === undefined || url === undefined
    ? nodes
    : [...nodes, { who: `${name}-client`, pid: client.pid, url }];
}

/** Returns the function that stops the profile. @param {{ who: string, pid: number, url: string }} subject */
async function startProfile({ who, pid, url }) {
  const inspector = await Inspector.open(url);
  await inspector.startProfile(INTERVAL_US);
  const beforeMs = readCpu([], pid).client;
  return async () => ({
    who,
    cpuMs: readCpu([], pid).client - beforeMs,
    samples: await inspector.stopProfile(),
  });
}

/** @param {{ who: string, cpuMs: number, samples: import('./inspector.mjs').Profile }} profiled */
async function print({ who, cpuMs, samples }) {
  const top = Number(flags.top);
  const rowsOf = (/** @type {readonly import('./profile-summary.mjs').Share[]} */ shares) =>
    shares.slice(0, top).map(({ name, share }) => [name, `${figure(100 * share)} %`]);
  const head = [
    `${who}: ${cpuMs} ms CPU in ${figure((samples.endTime - samples.startTime) / 1_000)} ms`,
    'of its loop',
  ];
  process.stdout.write(
    `\n${table([head, ...rowsOf(byStage(samples)), ['', ''], ...rowsOf(byFunction(samples))])}\n`,
  );
  if (flags.out === undefined) return;
  await mkdir(flags.out, { recursive: true });
  await writeFile(path.join(flags.out, `fleet-${who}.cpuprofile`), JSON.stringify(samples));
}
