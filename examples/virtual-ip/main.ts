/**
 * Runs hold-address.sh on three hosts in network namespaces, makes its holder fail, and checks the result.
 * See README.md.
 */
import { spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { symlink } from 'node:fs/promises';
import { createServer, get } from 'node:http';
import path from 'node:path';
import { text } from 'node:stream/consumers';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';

import {
  findProgram,
  howToInstall,
  missingOf,
  NAMESPACE_TOOLS,
} from '../../test/support/engine/system-packages.ts';
import { Cluster } from '../../test/support/harness/cluster.ts';
import { MAIN } from '../../test/support/harness/local-node.ts';
import { waitFor } from '../../test/support/harness/wait-for.ts';
import { BRIDGE, Host, ip } from './host.ts';

interface Fault {
  readonly what: string;
  readonly begin: (host: Host) => void;
}

const SUBNET = '198.18.0';
/** The address of this process: the store, the power switch and the client. */
const OUTSIDE = `${SUBNET}.1`;
const VIRTUAL_IP = `${SUBNET}.100`;
const HOLD_ADDRESS = fileURLToPath(new URL('hold-address.sh', import.meta.url));
const SERVICE = `require('http').createServer((_, response) => response.end(require('os').hostname())).listen(80)`;
const OVERLAP = 'runs beside the command of another host';
const PATIENCE_MS = 60_000;

const FAULTS: Readonly<Record<string, Fault>> = {
  stop: { what: 'is stopped in order', begin: (host) => host.signal('SIGTERM', 'elect') },
  cut: { what: 'loses its network', begin: (host) => host.setCable('down') },
  pause: { what: 'has its quorate process paused', begin: (host) => host.signal('SIGSTOP', 'elect') },
  freeze: { what: 'freezes with all its processes', begin: (host) => host.signal('SIGSTOP') },
};

const { values: flags } = parseArgs({
  options: {
    faults: { type: 'string', default: Object.keys(FAULTS).join() },
    'no-power-switch': { type: 'boolean', default: false },
    'ignore-sigterm': { type: 'boolean', default: false },
  },
});
const faults = flags.faults
  .split(',')
  .map(
    (name) =>
      FAULTS[name] ?? reject(`There is no fault "${name}". Choose from ${Object.keys(FAULTS).join()}.`),
  );
if (process.platform !== 'linux' || process.getuid?.() !== 0) reject('This example needs root on Linux.');
const missing = missingOf(NAMESPACE_TOOLS);
if (missing.length > 0) reject(howToInstall(missing));

// The example runs in a network namespace of its own, so it changes nothing in the network of this machine.
if (process.env['HAS_OWN_NETWORK'] === undefined) {
  const dirs = [process.execPath, ...NAMESPACE_TOOLS.map(({ program }) => findProgram(program) ?? '')];
  const PATH = [...dirs.map((file) => path.dirname(file)), process.env['PATH']].join(':');
  const args = [fileURLToPath(import.meta.url), ...process.argv.slice(2)];
  const command = ['--pdeathsig', 'KILL', 'unshare', '--net', process.execPath, ...args];
  const env = { ...process.env, PATH, HAS_OWN_NETWORK: 'yes' };
  process.exit(spawnSync('setpriv', command, { stdio: 'inherit', env }).status ?? 1);
}
ip('link set lo up');
// A bridge would otherwise take the hardware address of one of its cables, and change it when a host is
// switched off.
ip(`link add ${BRIDGE} address 02:00:00:00:00:01 type bridge`);
ip(`address add ${OUTSIDE}/24 dev ${BRIDGE}`);
ip(`link set ${BRIDGE} up`);

const store = await Cluster.plan({ nodes: 1 });
const node = store.node('n1');
const { port } = new URL(`http://${node.client}`);
const endpoint = `${OUTSIDE}:${port}`;
await node.startWith(['--insecure', '--client', `0.0.0.0:${port}`, '--advertise', endpoint]);
const { dir } = store.backend;
await symlink(MAIN, path.join(dir, 'quorate'));

let begunAt = performance.now();
const overlaps = { addresses: 0, commands: 0 };
const hosts = ['h1', 'h2', 'h3'].map(
  (name, at) =>
    new Host(name, {
      address: `${SUBNET}.${11 + at}/24`,
      script: bootScript(),
      env: { PATH: `${dir}:${process.env['PATH']}`, QUORATE_ENDPOINTS: endpoint, NO_PROXY: '*' },
      onLine: (line) => {
        if (line === OVERLAP) overlaps.commands += 1;
        if (line !== '') tell(`${name}: ${line}`);
      },
    }),
);

const powerSwitch = createServer((request, response) => {
  void text(request)
    .then(powerOff)
    .then(() => response.end());
}).listen(80, OUTSIDE);

let wasOnTwoHosts = false;
const checking = setInterval(() => {
  const isOnTwoHosts = holders().length > 1;
  if (isOnTwoHosts && !wasOnTwoHosts) overlaps.addresses += 1;
  wasOnTwoHosts = isOnTwoHosts;
}, 10);

try {
  for (const host of hosts) await host.powerOn();
  let holder = await nextHolder();
  for (const { what, begin } of faults) {
    const failed = holder;
    console.log(`${failed.name} has ${VIRTUAL_IP} and ${what}`);
    begunAt = performance.now();
    begin(failed);
    holder = await nextHolder(failed);
    tell(`${holder.name} responds at ${VIRTUAL_IP}`);
    if (failed.isOn) {
      failed.setCable('up');
      failed.signal('SIGCONT');
    } else {
      await failed.powerOn();
    }
  }
} finally {
  clearInterval(checking);
  for (const host of hosts) await host.powerOff();
  powerSwitch.close();
  await store.dispose();
}
console.log(`${faults.length} failovers; the address was on two hosts ${overlaps.addresses} times`);
if (flags['ignore-sigterm']) console.log(`two commands ran at once ${overlaps.commands} times`);
process.exitCode = overlaps.addresses + overlaps.commands === 0 ? 0 : 1;

/** What each host runs: a service, and a candidate that is restarted when it exits, as systemd would do. */
function bootScript() {
  const fencingStep = flags['no-power-switch'] ? '' : `curl --fail --silent http://${OUTSIDE}/off --data`;
  // The hosts share their files, so a lock on a file shows whether the command of another host still exists.
  const check = `exec 9>"${dir}/running"; flock --nonblock 9 || echo ${OVERLAP}`;
  const before = flags['ignore-sigterm'] ? `trap "" TERM; ${check};` : '';
  const command = `${before} exec "${HOLD_ADDRESS}" ${VIRTUAL_IP} eth0 ${fencingStep}`;
  return `node -e "${SERVICE}" &
    while :; do quorate elect web --ttl 3s -- sh -c '${command}'; sleep 1; done &`;
}

async function powerOff(name: string) {
  await hosts.find((host) => host.name === name)?.powerOff();
}

function holders() {
  return hosts.filter((host) => host.has(VIRTUAL_IP));
}

/** Waits until a client gets a response at the address from another host than `failed`. */
async function nextHolder(failed?: Host) {
  const ask = async () => {
    const options = { agent: false, signal: AbortSignal.timeout(500) };
    const [response] = await once(get(`http://${VIRTUAL_IP}/`, options), 'response');
    const name = await text(response);
    return hosts.find((host) => host !== failed && host.name === name);
  };
  return await waitFor(`a response at ${VIRTUAL_IP}`, ask, PATIENCE_MS);
}

function tell(line: string) {
  console.log(`${((performance.now() - begunAt) / 1_000).toFixed(1).padStart(5)} s  ${line}`);
}

function reject(message: string): never {
  console.error(message);
  process.exit(2);
}
