/**
 * Replays the life of the pods of cluster/kubernetes with containers. Their variables, probes and `preStop` are read from the
 * manifest. Aliases in a Docker network stand for the two services, and `quorate certs` for cert-manager.
 *
 *   npm run build && node scripts/engine/run.mjs node scripts/kubernetes-pods.mjs
 */
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { get } from 'node:https';

import { attempt, run } from './engine/command.mjs';
import { LABEL } from './engine/remains.mjs';
import { waitFor } from './support/wait-for.mjs';

const MANIFEST = await readFile(new URL('../cluster/kubernetes/quorate.yaml', import.meta.url), 'utf8');
const DRILL = await readFile(new URL('../cluster/kubernetes/drill.yaml', import.meta.url), 'utf8');
const IMAGE = process.env['QUORATE_TEST_IMAGE'];
if (IMAGE === undefined) throw new Error('there is no image; start this script with scripts/engine/run.mjs');
const FOUNDERS = ['quorate-0', 'quorate-1', 'quorate-2'];
const NEWCOMER = 'quorate-3';
const PATIENCE_MS = 120_000;

/** The name of the network, and the prefix of containers and volumes. The engine removes them by their label. */
const RUN = `quorate-${randomBytes(4).toString('hex')}`;
const LABELLED = ['--label', `${LABEL}=${RUN}`];
/** In the range for tests of networks (RFC 2544). */
const SUBNET = `198.18.${randomInt(256)}`;
/** Each start of a pod takes the next address. Docker gives the lower ones to commands. */
let lastHost = 100;

await run('docker', ['network', 'create', ...LABELLED, '--subnet', `${SUBNET}.0/24`, RUN]);
await run('docker', ['volume', 'create', ...LABELLED, `${RUN}-certs`]);
const peers = [...FOUNDERS, NEWCOMER].map((pod) => `${pod}=${pod}.quorate-peers:7401`).join();
await quorate('certs', '--output', '/certs', '--peers', peers, '--names', 'quorate');

await Promise.all([
  ...FOUNDERS.map(startPod),
  quorate('init', '--endpoints', 'quorate-0.quorate-peers:7400'),
]);
await quorate('put', 'kept', 'yes');
report('three pods found a cluster');

await waitFor('a drill is possible', () => quorate('drill', 'leader-pause', '--dry-run'), PATIENCE_MS);
report(await quorate(...inManifest(/args: \[(.+)\]/u, DRILL).split(', ')));

for (const pod of FOUNDERS.toReversed()) {
  await deletePod(pod);
  await startPod(pod);
}
await expectWhole();
report('each pod returns with its volume and a new address');

await run('docker', ['rm', '--force', `${RUN}-quorate-1`]);
await run('docker', ['volume', 'rm', `${RUN}-data-quorate-1`]);
await startPod('quorate-1');
await expectWhole();
report('a killed pod returns with an empty volume and a new address');

await quorate('member', 'add', NEWCOMER);
await startPod(NEWCOMER);
await expectWhole();
await quorate('member', 'remove', NEWCOMER);
await deletePod(NEWCOMER);
await expectWhole();
report('a fourth pod is added and removed');

/** Resolves when the three probes have succeeded. @param {string} pod */
async function startPod(pod) {
  lastHost += 1;
  const address = `${SUBNET}.${lastHost}`;
  await run('docker', ['volume', 'create', ...LABELLED, `${RUN}-data-${pod}`]);
  const options = [
    ['--detach', '--name', `${RUN}-${pod}`, ...LABELLED, '--network', RUN, '--ip', address],
    ['--network-alias', `${pod}.quorate-peers`, '--network-alias', 'quorate'],
    ['--read-only', '--cap-drop', 'ALL', '--security-opt', 'no-new-privileges'],
    ['--volume', `${RUN}-data-${pod}:/data`, '--volume', `${RUN}-certs:/certs:ro`],
    ...Object.entries(variablesOf(pod)).map(([name, value]) => ['--env', `${name}=${value}`]),
  ];
  await run('docker', ['run', ...options.flat(), String(IMAGE)]);
  for (const probe of ['startupProbe', 'livenessProbe', 'readinessProbe']) {
    const path = inManifest(new RegExp(`${probe}:\\s+httpGet: \\{ path: ([^,]+),`, 'u'));
    await waitFor(`${probe} of ${pod}`, () => succeeds(`https://${address}:7400${path}`), PATIENCE_MS).catch(
      async (/** @type {unknown} */ error) => {
        process.stderr.write(String(await attempt('sh', ['-c', `docker logs --tail 40 ${RUN}-${pod} 2>&1`])));
        throw error;
      },
    );
  }
}

/** Ends a pod as the kubelet does: `preStop`, then SIGTERM. @param {string} pod */
async function deletePod(pod) {
  const container = `${RUN}-${pod}`;
  const preStop = inManifest(/preStop:\s+exec: \{ command: \[node, -e, "(.+)"\] \}/u);
  await run('docker', ['exec', container, 'node', '-e', preStop]);
  await run('docker', ['stop', '-t', inManifest(/terminationGracePeriodSeconds: (\d+)/u), container]);
  const code = (await run('docker', ['wait', container])).trim();
  if (code !== '0') throw new Error(`${pod} has ended with exit code ${code}`);
  await run('docker', ['rm', container]);
}

/** @param {string} pod @returns {Record<string, string>} */
function variablesOf(pod) {
  const inOneLine = [...MANIFEST.matchAll(/\{ name: (QUORATE_\w+), value: (\S+) \}/gu)];
  const all = [
    ...inOneLine.map(([, name = '', value = '']) => [name, value]),
    [
      'QUORATE_PEERS',
      inManifest(/QUORATE_PEERS\s+value: >-\n((?: {16}.*\n)+)/u)
        .replaceAll(/\s+/gu, ' ')
        .trim(),
    ],
  ];
  const expanded = all.map(([name = '', value = '']) => [name, value.replaceAll('$(QUORATE_ID)', pod)]);
  // All pods share one volume with certificates here.
  return {
    ...Object.fromEntries(expanded),
    QUORATE_ID: pod,
    QUORATE_TLS: `/certs/${pod}`,
    QUORATE_DRILLS: 'true',
  };
}

/** Returns the first group of the match. @param {RegExp} pattern */
function inManifest(pattern, manifest = MANIFEST) {
  const found = pattern.exec(manifest)?.[1];
  if (found === undefined) throw new Error(`the manifest has nothing that matches ${pattern}`);
  return found;
}

/** Asks as the kubelet does, which neither shows nor checks a certificate. @param {string} url */
async function succeeds(url) {
  const [response] = await once(get(url, { rejectUnauthorized: false, agent: false }), 'response');
  response.resume();
  return response.statusCode === 200 ? true : undefined;
}

async function expectWhole() {
  await waitFor('a healthy cluster', () => quorate('status', '--check'), PATIENCE_MS);
  const value = await quorate('get', 'kept');
  if (value !== 'yes') throw new Error(`the key has the value "${value}"`);
}

/** Runs the command line in a container that knows only the service for clients. @param {readonly string[]} args */
async function quorate(...args) {
  const variables = ['QUORATE_ENDPOINTS=quorate:7400', 'QUORATE_TLS=/certs/client', 'QUORATE_TIMEOUT=30s'];
  const options = ['--rm', ...LABELLED, '--network', RUN, '--volume', `${RUN}-certs:/certs`];
  return await run('docker', [
    'run',
    ...options,
    ...variables.flatMap((each) => ['--env', each]),
    String(IMAGE),
    ...args,
  ]);
}

/** @param {string} line */
function report(line) {
  process.stdout.write(`${line}\n`);
}
