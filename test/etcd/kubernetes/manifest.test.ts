/**
 * cluster/kubernetes on real kubelets, with the steps of its README. Only `image` is changed. A program in another
 * namespace uses the SDK all the time. The tests run in order, on one cluster.
 *
 * @module-tag long
 * @module-tag kubernetes
 * @module-tag kubelets
 */
import { mkdir, readFile } from 'node:fs/promises';
import path from 'node:path';

import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';

import { run } from '../../support/engine/command.mjs';
import { MAIN } from '../../support/harness/local-node.mjs';
import { waitFor } from '../../support/harness/wait-for.mjs';
import { milliseconds, report } from '../../support/report.ts';
import type { ApiList, ApiObject } from './support/api.ts';
import { ControlPlane, PATIENCE_MS } from './support/control-plane.ts';
import { QUORATE_IMAGE } from './support/images.ts';
import { removeControlGroups, reserveProcessors, startMachines } from './support/machines.ts';
import { networkOfFile } from './support/network.ts';
import { Store } from './support/store.ts';

const SHIPPED = path.resolve(import.meta.dirname, '../../../cluster/kubernetes');
const PODS = '/api/v1/namespaces/store/pods';
const TIMEOUT = `--timeout=${PATIENCE_MS}ms`;

interface Pod extends ApiObject {
  readonly status: {
    readonly phase: string;
    readonly containerStatuses?: readonly { readonly ready: boolean; readonly restartCount: number }[];
  };
}

interface Totals {
  readonly counted: number;
  readonly watched: number;
  readonly slowestMs: number;
  readonly failures: readonly string[];
}

// These hooks run in reverse order, so the containers have ended by then.
afterAll(removeControlGroups);
const network = networkOfFile();
let plane: ControlPlane;
let authority: string;

beforeAll(async () => {
  authority = network().path('authority');
  await mkdir(authority);
  const create =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 3650 -subj /CN=quorate -keyout ca.key -out ca.crt';
  await run('openssl', create.split(' '), { cwd: authority });
  plane = await ControlPlane.plan(network());
  await plane.startApiServer(await Store.start(network(), { kind: 'quorate', nodes: 1 }));
  await Promise.all([plane.startControllers(), startMachines(network(), plane, { count: 4, authority })]);
  for (const namespace of ['store', 'apps']) {
    await kubectl('create', 'namespace', namespace);
    await plane.untilUsable(namespace);
  }
});

beforeEach(() => {
  onTestFailed(async () => {
    const logs = await kubectl('logs', '--selector=app', '--prefix', '--tail=40').catch(String);
    process.stderr.write(`${await kubectl('get', 'events,pods', '--all-namespaces')}\n${logs}\n`);
  });
});

test('three pods wait until quorate init, through a forwarded port, bootstraps the cluster', async () => {
  await applyShipped('quorate.yaml');
  await untilPods(3, ({ status }) => status.phase === 'Running');
  await reserveProcessors(5);
  await run(process.execPath, [MAIN, 'certs', '--dir', '.', '--clients', 'root'], { cwd: authority });

  // kubectl ends when a connection is refused, as it is while the node starts.
  await waitFor(
    'the port of quorate-0',
    async () => (await kubectl('logs', 'quorate-0')).match(/"listening"/u) ?? undefined,
  );
  const forward = network().process('kubectl port-forward');
  forward.spawn(plane.kubectlCommand('--namespace=store', 'port-forward', 'quorate-0', '7400'));
  await forward.untilReady(() => forward.log.some((line) => line.startsWith('Forwarding')));
  const init = ['init', '--endpoints', 'localhost:7400', '--tls', 'root'];
  await network().hub.run(process.execPath, [MAIN, ...init], { cwd: authority });

  await untilPods(3, isReady);
  await startClient();
  await expectNoFailedCall();
});

test('status --check reaches every node from another namespace', async () => {
  expect(await quorate('status', '--check', '--output', 'table')).toMatch(
    /quorate-0.*quorate-1.*quorate-2/su,
  );
});

test('the pod of the leader is deleted, and no call fails', async () => {
  await kubectl('delete', 'pod', await leader());

  await untilWhole(3);
  await expectNoFailedCall();
});

test('the leader loses its volume, and no call fails', async () => {
  const pod = await leader();
  const volume = (): Promise<string> =>
    kubectl('get', 'pvc', `data-${pod}`, '--output=jsonpath={.spec.volumeName}');
  const before = await volume();

  await kubectl('delete', `pvc/data-${pod}`, `pod/${pod}`);

  await untilWhole(3);
  expect(await volume()).not.toBe(before);
  await expectNoFailedCall();
});

test('a rolling restart replaces all pods, and no call fails', async () => {
  const before = await untilPods(3, isReady);

  await kubectl('set', 'env', 'statefulset/quorate', 'QUORATE_DRILLS=true');
  await kubectl('rollout', 'status', 'statefulset/quorate', TIMEOUT);

  await untilPods(3, (pod) => before.every(({ metadata }) => metadata.uid !== pod.metadata.uid));
  await untilWhole(3);
  await expectNoFailedCall();
});

test('a fourth node is added and removed, and no call fails', async () => {
  await quorate('member', 'add', 'quorate-3');
  await kubectl('scale', 'statefulset', 'quorate', '--replicas=4');
  await untilWhole(4);
  // Its removal is hardest while it leads.
  await quorate('transfer', '--to', 'quorate-3');
  await expectNoFailedCall();

  await quorate('member', 'remove', 'quorate-3');
  await kubectl('scale', 'statefulset', 'quorate', '--replicas=3');
  await kubectl('delete', 'persistentvolumeclaim', 'data-quorate-3');

  await untilWhole(3);
  await expectNoFailedCall();
});

test('the job of drill.yaml succeeds, and no call fails', async () => {
  await quorate('drill', 'leader-pause', '--dry-run');
  await applyShipped('drill.yaml');

  await kubectl('create', 'job', '--from=cronjob/quorate-drill', 'first-drill');

  await kubectl('wait', '--for=jsonpath={.status.conditions[0]}', 'job/first-drill', TIMEOUT);
  expect(await kubectl('get', 'job/first-drill', '--output=jsonpath={.status.succeeded}')).toBe('1');
  await expectNoFailedCall();
});

async function kubectl(...args: readonly string[]): Promise<string> {
  return await plane.kubectl(['--namespace=store', ...args]);
}

/** Runs the command line in the pod of the client until it succeeds. It gives a node only two seconds to answer. */
async function quorate(...args: readonly string[]): Promise<string> {
  const exec = ['--namespace=apps', 'exec', 'client', '--', 'node', 'dist/bin/quorate.js', ...args];
  return await waitFor(`quorate ${args.join(' ')}`, () => plane.kubectl(exec), PATIENCE_MS);
}

async function applyShipped(file: string): Promise<void> {
  const manifest = await readFile(path.join(SHIPPED, file), 'utf8');
  const changed = manifest.replace(/image: quorate$/mu, `image: ${QUORATE_IMAGE}`);
  await plane.kubectl(['--namespace=store', 'apply', '--validate=strict', '--filename=-'], changed);
}

async function leader(): Promise<string> {
  const [line = ''] = (await quorate('status', '--check', '--output', 'json')).split('\n');
  const status: { readonly leader: string } = JSON.parse(line);
  return status.leader;
}

function isReady({ status }: Pod): boolean {
  return status.containerStatuses?.[0]?.ready === true;
}

async function untilPods(count: number, holds: (pod: Pod) => boolean): Promise<readonly Pod[]> {
  const probe = async () => {
    const { items } = await plane.api.get<ApiList<Pod>>(`${PODS}?labelSelector=app%3Dquorate`);
    return items.length === count && items.every(holds) ? items : undefined;
  };
  return await waitFor(`${count} pods`, probe, PATIENCE_MS);
}

/** Waits until all nodes are ready and vote, and asserts that no container has crashed. */
async function untilWhole(count: number): Promise<void> {
  const pods = await untilPods(count, isReady);
  await quorate('status', '--check');
  expect(pods.map(({ status }) => status.containerStatuses?.[0]?.restartCount)).toEqual(pods.map(() => 0));
}

async function startClient(): Promise<void> {
  const create = ['--namespace=apps', 'create'];
  await plane.kubectl([
    ...create,
    'secret',
    'generic',
    'keys',
    `--from-file=${path.join(authority, 'root')}`,
  ]);
  await plane.kubectl([
    ...create,
    'configmap',
    'load',
    `--from-file=${import.meta.dirname}/support/sdk-load.mjs`,
  ]);
  const container = {
    name: 'client',
    image: QUORATE_IMAGE,
    command: ['node', 'load/sdk-load.mjs'],
    env: [
      { name: 'QUORATE_ENDPOINTS', value: 'quorates://quorate.store.svc:7400' },
      { name: 'QUORATE_TLS', value: '/keys' },
    ],
    // Without a request the client gets almost no processor time on a busy machine.
    resources: { requests: { cpu: '1' } },
    volumeMounts: [
      { name: 'keys', mountPath: '/keys' },
      { name: 'load', mountPath: '/app/load' },
    ],
  };
  const volumes = [
    { name: 'keys', secret: { secretName: 'keys' } },
    { name: 'load', configMap: { name: 'load' } },
  ];
  const spec = { restartPolicy: 'Never', containers: [container], volumes };
  await plane.api.create('/api/v1/namespaces/apps/pods', { metadata: { name: 'client' }, spec });
}

async function readTotals(): Promise<Totals> {
  const lines = await plane.api.text('/api/v1/namespaces/apps/pods/client/log?tailLines=20');
  if (!lines.endsWith('}\n')) throw new Error(`the client printed: ${lines}`);
  return JSON.parse(lines.trim().split('\n').at(-1) ?? '');
}

/** Waits for further calls of the client, and asserts that none has failed since its start, and that its watch is complete. */
async function expectNoFailedCall(): Promise<void> {
  const { counted } = await waitFor('the totals of the client', readTotals, PATIENCE_MS);
  const totals = await waitFor('further calls, and their events', async () => {
    const now = await readTotals();
    return now.failures.length > 0 || (now.counted > counted + 10 && now.watched === now.counted)
      ? now
      : undefined;
  });
  expect(totals.failures).toEqual([]);
  report(`${totals.counted} rounds of calls so far; the slowest took ${milliseconds(totals.slowestMs)}`);
}
