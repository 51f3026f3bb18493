/**
 * Lower bounds for the measured times: one WebSocket round trip, one synced put into LevelDB, and both
 * together on three nodes.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

import { ProcessGroup } from '../../../test/support/harness/process-group.mjs';
import { SupervisedProcess } from '../../../test/support/harness/supervised-process.mjs';

const ECHO_SERVER = fileURLToPath(new URL('echo-server.mjs', import.meta.url));
const COPYING_SERVER = fileURLToPath(new URL('copying-server.mjs', import.meta.url));

/** @returns {Promise<import('./list.mjs').Instance>} */
export async function startEcho() {
  const group = await ProcessGroup.create();
  return instanceOf(group, [await begin(group, 'echo', [ECHO_SERVER])]);
}

/** @returns {Promise<import('./list.mjs').Instance>} */
export async function startCopies() {
  const group = await ProcessGroup.create();
  const copying = (/** @type {string} */ id, /** @type {string[]} */ ...followers) =>
    begin(group, id, [COPYING_SERVER, path.join(group.dir, id), ...followers]);
  const followers = [await copying('n2'), await copying('n3')];
  const leader = await copying('n1', ...followers.map(({ address }) => address));
  return instanceOf(group, [leader, ...followers]);
}

/**
 * Starts a script that prints its address.
 * @param {ProcessGroup} group
 * @param {string} id
 * @param {string[]} args
 */
async function begin(group, id, args) {
  const server = new SupervisedProcess(id, group);
  let address = '';
  server.spawn({ program: process.execPath, args }, (line) => (address ||= line));
  await server.untilReady(() => address !== '');
  return { server: { id, pid: server.pid, dataDir: '', ...unstoppable }, address };
}

/**
 * The first server is the leader.
 * @param {ProcessGroup} group @param {readonly Awaited<ReturnType<typeof begin>>[]} begun
 * @returns {import('./list.mjs').Instance}
 */
function instanceOf(group, begun) {
  const [first] = begun;
  if (first === undefined) throw new Error('there is no leader');
  return {
    servers: begun.map(({ server }) => server),
    leader: async () => first.server,
    addressOf: () => first.address,
    holds: async () => false,
    stop: () => group.close(),
  };
}

/**
 * LevelDB runs in the measuring process, without a server.
 * @returns {Promise<import('./list.mjs').Instance>}
 */
export async function startLevel() {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-bench-'));
  const server = { id: 'level', pid: process.pid, dataDir: path.join(dir, 'level'), ...unstoppable };
  return {
    servers: [],
    leader: async () => server,
    addressOf: () => server.dataDir,
    holds: async () => false,
    stop: () => rm(dir, { recursive: true, force: true }),
  };
}

/** @returns {never} */
function rejectFault() {
  throw new Error('this contender has no fault workloads');
}

const unstoppable = {
  launch: rejectFault,
  kill9: rejectFault,
  stop: rejectFault,
  pause: rejectFault,
  resume: rejectFault,
};
