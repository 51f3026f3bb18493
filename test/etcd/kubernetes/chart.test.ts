/**
 * The Helm chart on real kubelets, with the commands of docs/operate/kubernetes.md. An application in another
 * namespace uses the SDK all the time. The tests run in order, on one cluster.
 *
 * @module-tag long
 * @module-tag kubernetes
 * @module-tag kubelets
 * @module-tag helm
 * @module-tag object-storage
 * @module-tag prometheus
 */
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { afterAll, beforeAll, beforeEach, expect, onTestFailed, test } from 'vitest';

import packageJson from '../../../package.json' with { type: 'json' };
import { linesOf } from '../../support/engine/command.ts';
import type { SupervisedProcess } from '../../support/harness/supervised-process.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { milliseconds, report } from '../../support/report.ts';
import type { ApiList, ApiObject } from './support/api.ts';
import { ControlPlane, WAIT_TIMEOUT_MS } from './support/control-plane.ts';
import {
  QUORATE_IMAGE,
  QUORATE_REGISTRY,
  QUORATE_REPOSITORY,
  SANDBOX_IMAGE,
  writeRcloneImage,
} from './support/images.ts';
import { removeControlGroups, reserveProcessors, startMachines } from './support/machines.ts';
import { networkOfFile } from './support/network.ts';
import { Runbook } from './support/runbook.ts';
import { Store } from './support/store.ts';
import { expectUploadToBucket } from './support/upload.ts';

const NODES = 'app.kubernetes.io/component=node';
const BACKUP = 'app.kubernetes.io/component=backup';
const UPGRADE = 'helm upgrade quorate cluster/helm --reset-then-reuse-values';
const RESTORE = 'sh cluster/helm/restore.sh quorate';
const PODS = '/api/v1/namespaces/store/pods';
const RESTART_PAUSE_MS = 20_000;
const TIMEOUT = `--timeout=${WAIT_TIMEOUT_MS}ms`;

interface Pod extends ApiObject {
  readonly spec: { readonly nodeName: string };
  readonly status: {
    readonly phase: string;
    readonly podIP: string;
    readonly containerStatuses?: readonly {
      readonly started: boolean;
      readonly ready: boolean;
      readonly restartCount: number;
    }[];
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
let runbook: Runbook;
let machines: readonly SupervisedProcess[];
/** The ID and the last keys and values of the cluster that was bootstrapped. */
let original: { readonly clusterId: string; readonly keys: string };

beforeAll(async () => {
  await writeRcloneImage(network().path('images'));
  plane = await ControlPlane.plan(network());
  await plane.startApiServer(await Store.start(network(), { kind: 'quorate', nodes: 1 }));
  [machines] = await Promise.all([startMachines(network(), plane, 5), plane.startControllers()]);
  await kubectl('create', 'namespace', 'apps');
  await plane.untilUsable('apps');
  runbook = await Runbook.create(network(), plane);
});

beforeEach(() => {
  onTestFailed(async () => {
    const logs = await kubectl('logs', '--selector=app.kubernetes.io/name', '--prefix', '--tail=40').catch(
      String,
    );
    process.stderr.write(`${await kubectl('get', 'events,pods', '--all-namespaces')}\n${logs}\n`);
  });
});

test('three pods wait until quorate init, through a forwarded port, bootstraps the cluster', async () => {
  await runbook.follow('Install', { last: 1 });
  await kubectl('label', 'namespace/store', 'pod-security.kubernetes.io/enforce=restricted');
  // On three workers, the backup volume is beside a node.
  await kubectl('cordon', 'm4', 'm5');
  await runbook.follow('Install', { first: 2, last: 4 });
  await untilPods(3, ({ status }) => status.phase === 'Running');
  await untilBackupPodScheduled(true);
  await kubectl('uncordon', 'm4', 'm5');
  await reserveProcessors(5);

  await runbook.follow('Install', { first: 5 });

  // All later procedures run from a newer clone. Its image does not exist, so a change of version fails them.
  await runbook.shell("sed -i -E 's/^(version|appVersion):.*/\\1: 99.0.0/' cluster/helm/Chart.yaml");
  await createClientFiles();
  await startClient(['load/sdk-load.mjs']);
  await expectNoFailedCall();
});

test('status --check reaches every node from another namespace', async () => {
  expect(await quorate('status', '--check', '--output', 'table')).toMatch(
    /quorate-0.*quorate-1.*quorate-2/su,
  );
});

test('a trial restore reports that it cannot be scheduled, and then runs beside a serving node', async () => {
  await untilArchived();
  await kubectl('cordon', '--selector=kubernetes.io/hostname');

  const printed = await runbook.shell(`${RESTORE} /backups --dry-run 2>&1 | while read -r line; do
    echo "$line"
    case $line in Waiting*) kubectl uncordon --selector=kubernetes.io/hostname ;; esac
  done`);

  expect(printed).toMatch(/cannot be scheduled: .*unschedulable.*The trial restore succeeded/su);
  await untilWhole(3);
  await expectNoFailedCall();
});

test('the diagnosis runs in the backup container, even if a sidecar was injected before it', async () => {
  const securityContext = { allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };
  const value = { name: 'injected', image: SANDBOX_IMAGE, securityContext };
  const patch = [
    { op: 'add', path: '/spec/template/spec/containers/0', value },
    // The sidecar ignores SIGTERM.
    { op: 'add', path: '/spec/template/spec/terminationGracePeriodSeconds', value: 5 },
  ];
  await kubectl('patch', 'deployment/quorate-backup', '--type=json', `--patch=${JSON.stringify(patch)}`);
  await untilBackupPodRuns();

  expect(await runbook.paste('Choose a recovery procedure')).toMatch(/3 of 3 \w+ responding/u);
});

test('the pod of the leader is deleted, and no call fails', async () => {
  await kubectl('delete', 'pod', await leader());

  await untilWhole(3);
  await expectNoFailedCall();
});

test('the guide does not replace two of three volumes at once', async () => {
  const listVolumes = ['get', 'pvc', '--output=jsonpath={..volumeName}'];
  const before = await kubectl(...listVolumes);
  const replace = ['quorate-1', 'quorate-1,quorate-2'] as const;

  const output = await runbook.paste('Replace a volume', { replace });

  expect(output).toContain('not a majority');
  expect(await kubectl(...listVolumes)).toBe(before);
});

test('no volume is deleted and no rollout starts while another pod is terminating but still serves', async () => {
  await kubectl('cordon', '--selector=kubernetes.io/hostname');
  await kubectl('delete', 'pod/quorate-2', '--wait=false');
  await kubectl('wait', 'pdb/quorate', '--for=jsonpath={.status.disruptionsAllowed}=0', TIMEOUT);

  const [replacement, upgrade] = await Promise.all([
    runbook.paste('Replace a volume'),
    runbook.paste('Upgrade or change settings'),
  ]);
  await kubectl('uncordon', '--selector=kubernetes.io/hostname');

  expect(replacement).toContain('unhealthy without quorate-1');
  expect(upgrade).toMatch(/timed out.*poddisruptionbudgets/u);
  await expectBoundClaims(3);
  await untilWhole(3);
  await expectNoFailedCall();
});

test('the leader loses its volume, and no call fails', async () => {
  const pod = 'quorate-1';
  if ((await leader()) !== pod) await quorate('transfer', '--to', pod);
  const volume = (): Promise<string> =>
    kubectl('get', 'pvc', `data-${pod}`, '--output=jsonpath={.spec.volumeName}');
  const before = await volume();

  await runbook.follow('Replace a volume');

  await untilWhole(3);
  expect(await volume()).not.toBe(before);
  await expectNoFailedCall();
});

test('a crashing pod gets new values before the healthy pods restart, and no call fails', async () => {
  const heading = 'Repair a crashing pod';
  const healthy = uidsOf(await untilPods(3, isReady)).toSpliced(1, 1);
  // The same step gives one pod an invalid setting.
  await runbook.follow(heading, { last: 1, replace: [/--set \S+/u, '--set env.QUORATE_LOG_LEVEL=loud'] });
  await waitFor('a crash', () => kubectl('logs', 'quorate-1', '--previous'), WAIT_TIMEOUT_MS);
  await expect(runbook.follow(heading, { first: 2 })).rejects.toThrow('unhealthy');

  await runbook.follow(heading, { last: 1, replace: [/--set \S+/u, '--set env.QUORATE_LOG_LEVEL=info'] });
  await untilWhole(3);
  expect(uidsOf(await untilPods(3, isReady)).toSpliced(1, 1)).toEqual(healthy);
  await runbook.follow(heading, { first: 2 });

  await untilPods(3, ({ metadata }) => !healthy.includes(metadata.uid));
  await untilWhole(3);
  await expectNoFailedCall();
});

test('draining two workers pauses between their nodes, and no call fails', async () => {
  const workers = (await untilPods(3, isReady)).slice(1).map(({ spec }) => spec.nodeName);
  // The first pod can return only to its volume, and the second drain waits for it.
  const uncordonFirstWorker = async (): Promise<void> => {
    await untilPods(3, ({ metadata, status }) => metadata.name !== 'quorate-1' || status.phase === 'Pending');
    await kubectl('uncordon', ...workers.slice(0, 1));
  };

  await expectPausesBetween(['quorate-1', 'quorate-2'], async () => {
    // The selector spares the client, which no controller would restart.
    const replace = ['WORKER', `${workers.join(' ')} --pod-selector=${NODES}`] as const;
    await Promise.all([runbook.follow('Drain a worker', { replace }), uncordonFirstWorker()]);
    await kubectl('uncordon', ...workers);
  });

  await untilWhole(3);
  await expectNoFailedCall();
});

test('helm upgrade replaces all pods with a pause between them, and no call fails', async () => {
  const before = await untilPods(3, isReady);

  await expectPausesBetween(['quorate-2', 'quorate-1', 'quorate-0'], () =>
    runbook.follow('Upgrade or change settings'),
  );

  await untilPods(3, (pod) => before.every(({ metadata }) => metadata.uid !== pod.metadata.uid));
  await untilWhole(3);
  await expectNoFailedCall();
});

test('Prometheus scrapes every pod without credentials, and accepts every dashboard query', async () => {
  const targets = (await untilPods(3, isReady)).map(({ status }) => `${status.podIP}:7402`);
  const job = { job_name: 'quorate/store/quorate', scrape_interval: '2s', static_configs: [{ targets }] };
  const file = network().path('prometheus.json');
  await writeFile(file, JSON.stringify({ scrape_configs: [job] }));
  const prometheus = network().process('prometheus');
  const args = [`--config.file=${file}`, `--storage.tsdb.path=${network().path('prometheus')}`];
  prometheus.spawn(network().hub.command('prometheus', args));
  const query = (expression: string): Promise<string> =>
    network().hub.run('promtool', ['query', 'instant', 'http://127.0.0.1:9090', expression]);

  await waitFor(
    'three scraped nodes',
    async () => (await query('sum(quorate_has_leader)')).match(/=> 3 /u) ?? undefined,
    WAIT_TIMEOUT_MS,
  );

  const dashboard = await readFile(network().path('admin/cluster/prometheus/dashboard.json'), 'utf8');
  const expressions = dashboard.match(/(?<="expr": )"(?:\\.|[^"\\])*"/gu) ?? [];
  expect(expressions).not.toEqual([]);
  for (const expression of expressions) {
    await query(JSON.parse(expression.replaceAll('$job', job.job_name).replaceAll('$__rate_interval', '1m')));
  }
  await prometheus.stop();
});

test('the cluster scales to five nodes without a restart, and no call fails', async () => {
  const before = await untilPods(3, isReady);

  await runbook.follow('Scale to five nodes');

  await untilWhole(5);
  expect(uidsOf(await untilPods(5, isReady))).toEqual(expect.arrayContaining(uidsOf(before)));
  await expectNoFailedCall();
});

test('after helm rollback has left five voters on three pods, no step risks quorum, and the repair works', async () => {
  await runbook.shell('helm rollback quorate');
  await untilPods(3, isReady);
  await untilBackupPodRuns();

  await expect(runbook.follow('Upgrade or change settings')).rejects.toThrow('unhealthy');
  await expect(runbook.follow('Drain a worker')).rejects.toThrow('unhealthy without quorate-1');
  expect(await runbook.paste('Replace a volume')).toContain('unhealthy without quorate-1');
  await expectBoundClaims(5);
  await runbook.follow('Roll back a release');

  await untilWhole(5);
  await expectNoFailedCall();
});

test('scaling down deletes nothing if the members could not be removed', async () => {
  await untilBackupPodRuns();

  // The port is not forwarded.
  expect(await runbook.paste('Scale to three nodes', { first: 2 })).toContain('UNAVAILABLE');

  await kubectl('get', 'secret/quorate-3-tls', 'secret/quorate-4-tls');
  await expectBoundClaims(5);
});

test('the cluster scales back to three nodes without a restart, and no call fails', async () => {
  const before = await untilPods(5, isReady);
  // Its removal is hardest while it leads.
  await quorate('transfer', '--to', 'quorate-3');
  await expectNoFailedCall();

  await expect(runbook.shell(`${UPGRADE} --set replicas=3`)).rejects.toThrow('quorate-3 is still a member');
  await runbook.follow('Scale to three nodes');
  // The guide says that the step can be repeated without its first line.
  await runbook.follow('Scale to three nodes', { replace: [/.*\n/u, ''] });

  await expectBoundClaims(3);
  await untilPods(3, (pod) => before.some(({ metadata }) => metadata.uid === pod.metadata.uid));
  await untilWhole(3);
  await expectNoFailedCall();
});

test('the nodes serve renewed certificates without a restart, and no call fails', async () => {
  await runbook.follow('Renew certificates');

  for (const { metadata, status } of await untilPods(3, isReady)) {
    const served = `openssl s_client -connect ${status.podIP}:7400 | openssl x509`;
    const compare = `cmp <(${served}) <(openssl x509 -in certs/${metadata.name}/tls.crt)`;
    await waitFor(`the new certificate of ${metadata.name}`, () => runbook.shell(compare), WAIT_TIMEOUT_MS);
  }
  await untilWhole(3);
  await expectNoFailedCall();
});

test('the drill succeeds, and no call fails', async () => {
  await quorate('drill', 'leader-pause', '--dry-run');

  await runbook.follow('Run a drill');

  await kubectl('wait', '--for=jsonpath={.status.conditions[0]}', 'job/first-drill', TIMEOUT);
  expect(await kubectl('get', 'job/first-drill', '--output=jsonpath={.status.succeeded}')).toBe('1');
  await expectNoFailedCall();
});

test('scheduled backups run under access rules, and old ones are deleted', async () => {
  for (const key of ['app/a', 'app/b']) await quorate('put', key, `value of ${key}`);
  const before = await listSnapshots();
  expect(before).not.toEqual([]);

  await runbook.shell(`${UPGRADE} --set backup.every=5s --set backup.keep=2`);

  await waitFor(
    'two newer snapshots',
    async () => {
      const names = await listSnapshots();
      return names.length === 2 && names.every((name) => !before.includes(name)) ? names : undefined;
    },
    WAIT_TIMEOUT_MS,
  );
  await runbook.shell(`${UPGRADE} --set backup.every=6h --set backup.keep=28`);
  await untilBackupPodRuns();
  await runbook.follow('Back up');
  await expectNoFailedCall();
});

test('the sidecar uploads restorable backups, and is unready while the object storage hangs', async () => {
  await expectUploadToBucket(network(), runbook);
  await expectNoFailedCall();
});

test('the original cluster resumes if the trial restore fails and the next steps are pasted', async () => {
  await plane.kubectl(['--namespace=apps', 'delete', 'pod/client', '--now']);
  await startClient(['-e', 'setInterval(() => {}, 60_000)']);
  const { clusterId } = await clusterStatus();
  const keys = await scanKeys();
  expect(keys).toContain('app/b');
  await expect(runbook.shell(`${RESTORE} /backups`)).rejects.toThrow('is not stopped');

  const replace = ['quorate /backups', 'quorate /backups --time 2026-01-01T00:00:00Z'] as const;
  const printed = await runbook.paste('Restore', { first: 2, last: 5, replace });

  expect(printed).toMatch(
    /does not contain the time.*no data was changed.*does not contain the time.*no data was changed/su,
  );
  await untilWhole(3);
  expect([(await clusterStatus()).clusterId, await scanKeys()]).toEqual([clusterId, keys]);
});

test('a point-in-time restore succeeds after three failed attempts, and keeps the old data', async () => {
  const keysAtTime = await scanKeys();
  const time = await untilArchived();
  await quorate('put', 'app/c', 'written after the restored time');
  await untilArchived();
  original = { clusterId: (await clusterStatus()).clusterId, keys: await scanKeys() };
  const replace = ['quorate /backups', `quorate /backups --time ${time}`] as const;
  const setMemory = (size: string): Promise<string> =>
    runbook.shell(`${UPGRADE} --set resources.requests.memory=${size},resources.limits.memory=${size}`);

  expect(await runbook.follow('Restore', { last: 3, replace })).toContain(`The restored time is ${time}`);
  await setMemory('24Mi');
  expect(await runbook.paste('Restore', { first: 4, last: 4 })).toMatch(
    /exit code 137.*no data was changed/su,
  );
  await setMemory('2Gi');
  await expect(runbook.shell(`head -c -9 backup-*.snapshot | ${RESTORE} -`)).rejects.toThrow('CORRUPT');
  // This file makes the script fail after it has moved the data of quorate-2.
  const obstacle = `${await directoryOfClaim('data-quorate-1')}/before-restore`;
  await writeFile(obstacle, '');
  const printed = await runbook.paste('Restore', { first: 4, last: 4, replace });
  expect(printed).toContain('The restore is incomplete');
  await rm(obstacle);
  const failedRerun = await runbook.shell(`head -c -9 backup-*.snapshot | ${RESTORE} - || true`);
  expect(failedRerun, 'the nodes must still not be started').toContain('The restore is incomplete');
  await runbook.follow('Restore', { first: 4, replace });

  await untilWhole(3);
  expect(await scanKeys()).toBe(keysAtTime);
  // A later test restores this file.
  const [directory = ''] = /\/data\/before-restore\/\w+(?=\.\n$)/u.exec(printed) ?? [];
  const undo = { replace: ['/data/before-restore/TIME', directory] } as const;
  await runbook.follow('Undo a restore', undo);
  await runbook.follow('Delete the old data after a restore');
  expect(await runbook.paste('Undo a restore', undo)).not.toContain('rescued-');
});

test('no empty cluster appears after all data volumes are deleted, even after an upgrade', async () => {
  await kubectl('delete', 'pvc,pod', `--selector=${NODES}`);
  await runbook.shell(UPGRADE);

  await expectNotBootstrapped();
});

test('a restore brings back the data after all volumes were lost, and backups continue', async () => {
  const before = await listSnapshots();

  await runbook.follow('Restore', {
    replace: ['quorate /backups', `quorate /backups --history ${original.clusterId}`],
  });

  await untilWhole(3);
  expect(await scanKeys()).toBe(original.keys);
  await waitFor(
    'a new snapshot',
    async () => (await listSnapshots()).find((name) => !before.includes(name)),
    WAIT_TIMEOUT_MS,
  );
});

test('backups survive helm uninstall, and reinstalling with the same values does not repeat the restore', async () => {
  const [oldest] = await listSnapshots();
  await runbook.shell('helm get values quorate --output yaml >values.yaml; helm uninstall quorate');
  await kubectl('delete', 'pvc', `--selector=${NODES}`);

  await runbook.shell('helm install quorate cluster/helm --values values.yaml');

  await expectNotBootstrapped();
  expect(await listSnapshots()).toContain(oldest);
});

test('the old data that an earlier restore kept is restored from a local file, without any data volume', async () => {
  await runbook.follow('Restore', { first: 3, last: 3 });
  await kubectl('delete', 'pvc', `--selector=${NODES}`);

  await runbook.follow('Restore', {
    first: 2,
    replace: ['quorate /backups', 'quorate - <rescued-*.snapshot'],
  });

  await untilWhole(3);
  expect(await scanKeys()).toBe(original.keys);
});

test('without quorum, a failed backup keeps the previous one, and the surviving volume is not deleted', async () => {
  await quorate('transfer', '--to', 'quorate-2');
  await quorate('put', 'app/d', 'in no local backup');
  await kubectl('delete', 'pvc/data-quorate-0', 'pvc/data-quorate-1', 'pod/quorate-0', 'pod/quorate-1');
  await untilPods(3, (pod) => pod.status.containerStatuses?.[0]?.started === true && !isReady(pod));
  const backups = await runbook.shell('sha256sum backup-*.snapshot');

  expect(await runbook.paste('Choose a recovery procedure')).toContain('no leader');
  expect(await runbook.paste('Back up')).toContain('command terminated with exit code');
  expect(await runbook.paste('Replace a volume', { replace: ['quorate-1', 'quorate-2'] })).toContain(
    'unhealthy without quorate-2',
  );

  expect(await runbook.shell('sha256sum backup-*.snapshot')).toBe(backups);
  await expectBoundClaims(3);
});

test('the only survivor recovers the cluster, even after an attempt that could not reach it', async () => {
  const withoutSurvivor = ['0 1 2', '0 1'] as const;
  const forwardTwo = runbook.follow('Recover from quorum loss', { last: 2, replace: withoutSurvivor });
  await expect(forwardTwo).rejects.toThrow(/RECOVERY_REJECTED.*quorate-2/su);

  await runbook.follow('Recover from quorum loss');

  await untilWhole(3);
  expect(await scanKeys()).toMatch(/app\/a.*app\/b.*app\/c.*app\/d/su);
  await runbook.shell('quorate snapshot verify survivor-*.snapshot');
});

test('the only survivor recovers the cluster while the other pods cannot start, and they join later', async () => {
  await quorate('transfer', '--to', 'quorate-2');
  await quorate('put', 'app/e', 'in no local backup');
  const keys = await scanKeys();
  await kubectl('cordon', '--selector=kubernetes.io/hostname');
  await kubectl('delete', 'pvc/data-quorate-0', 'pvc/data-quorate-1', 'pod/quorate-0', 'pod/quorate-1');

  await runbook.follow('Recover from quorum loss', { last: 4, replace: ['0 1 2', '2'] });
  await kubectl('uncordon', '--selector=kubernetes.io/hostname');

  await untilWhole(3);
  expect(await scanKeys()).toBe(keys);
});

test("a dead worker's node and backup pod get new volumes, but not before they need them", async () => {
  const heading = 'Replace a dead worker';
  const client = await plane.api.get<Pod>('/api/v1/namespaces/apps/pods/client');
  const workers = (await untilPods(3, isReady)).map(({ spec }) => spec.nodeName);
  // The guide forwards a port to quorate-0, so that pod must survive.
  const dead = workers[1] === client.spec.nodeName ? 2 : 1;
  const worker = workers[dead] ?? '';
  await moveBackupVolumeTo(worker);
  const keys = await scanKeys();
  const backupVolume = await directoryOfClaim('quorate-backup');
  const replace = ['WORKER', worker] as const;
  // A drain also makes the backup pod unschedulable.
  await kubectl('drain', worker, `--pod-selector=${BACKUP}`, '--delete-emptydir-data');
  await untilBackupPodScheduled(false);
  expect(await runbook.paste(heading, { last: 2, replace })).not.toMatch(/tainted|deleted/u);
  await kubectl('uncordon', worker);
  await untilBackupPodRuns();
  await machines.find(({ id }) => id === worker)?.kill9();
  // Kubernetes still reports the dead pod as ready.
  expect(await runbook.paste('Replace a volume', forPodWithoutBackupPod(3 - dead))).toContain(
    'unhealthy without',
  );
  await kubectl('wait', 'statefulset/quorate', '--for=jsonpath={.status.readyReplicas}=2', TIMEOUT);

  await runbook.follow(heading, { last: 1, replace });
  await untilPods(3, (pod) => isReady(pod) || pod.status.phase === 'Pending');
  await untilBackupPodScheduled(false);
  expect(await runbook.paste(heading, { first: 2, last: 2, replace }), 'a node is down').not.toContain(
    'deleted',
  );
  await runbook.follow('Replace a volume', forPodWithoutBackupPod(dead));
  await runbook.follow(heading, { first: 2, replace });

  await untilPods(3, ({ spec }) => spec.nodeName !== worker);
  await untilWhole(3);
  expect(await scanKeys()).toBe(keys);
  expect(await directoryOfClaim('quorate-backup')).not.toBe(backupVolume);
  await untilArchived();
});

test('a subchart runs on one worker with another user and a sidecar, and its notes bootstrap it with access rules', async () => {
  const { spec } = await plane.api.get<Pod>('/api/v1/namespaces/apps/pods/client');
  await kubectl('cordon', `--selector=kubernetes.io/hostname!=${spec.nodeName}`);
  await runbook.shell(
    'helm uninstall quorate; mv certs first-certs; mkdir -p shop/charts; cp -r cluster/helm shop/charts/quorate',
  );
  await plane.kubectl(['--namespace=apps', 'delete', 'pod/client', '--now']);
  const dependencies = [{ name: 'quorate', version: '*', condition: 'quorate.enabled' }];
  const sidecar = {
    name: 'upload',
    image: QUORATE_IMAGE,
    command: ['node', '-e', 'setInterval(() => {}, 60_000)'],
    volumeMounts: [{ name: 'backups', mountPath: '/backups', readOnly: true }],
  };
  const values = {
    enabled: true,
    image: { repository: `unreachable.example/${QUORATE_REPOSITORY}`, tag: packageJson.version },
    podAntiAffinityPreset: 'soft',
    resources: { requests: { cpu: '100m', memory: '512Mi' } },
    podSecurityContext: { runAsUser: 1_000_680_000, runAsGroup: 0, fsGroup: 1_000_680_000 },
    serviceAccount: { create: true },
    backup: { enabled: true, podTemplate: { spec: { containers: [sidecar] } } },
  };
  await writeFile(
    network().path('admin/shop/Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies }),
  );
  const global = { imageRegistry: QUORATE_REGISTRY, imagePullSecrets: ['mirror'] };
  await writeFile(network().path('admin/shop/values.yaml'), JSON.stringify({ global, quorate: values }));

  const notes = await runbook.shell('helm install shop shop --namespace apps --render-subchart-notes');
  const commands = notes.replaceAll(/(?<=[\\|])\n/gu, '\n\t').match(/^ {2}\S.*(?:\n\t.*)*/gmu) ?? [];
  await runbook.run(commands.map((command) => ({ command, output: '' })));

  const exec = (...args: readonly string[]): Promise<string> =>
    plane.kubectl(['--namespace=apps', 'exec', 'deployment/shop-quorate-backup', ...args]);
  const readBackups = async () =>
    (await exec('--container=upload', '--', 'node', '--print', 'fs.readdirSync("/backups")')).match(
      /\.snapshot'/u,
    ) ?? undefined;
  await plane.kubectl([
    '--namespace=apps',
    'wait',
    'statefulset/shop-quorate',
    '--for=jsonpath={.status.readyReplicas}=3',
    TIMEOUT,
  ]);
  await waitFor('a snapshot in the sidecar', readBackups, WAIT_TIMEOUT_MS);
  await expect(exec('--', 'quorate', 'put', 'app/a', 'from the backup user')).rejects.toThrow(
    'PERMISSION_DENIED',
  );
});

/**
 * Runs an action that restarts the pods in the given order. Asserts from their logs that each node began to stop
 * no sooner than the pause after the previous one was ready.
 */
async function expectPausesBetween(pods: readonly string[], restart: () => Promise<unknown>): Promise<void> {
  const following = Promise.all(pods.slice(1).map((pod) => kubectl('logs', pod, '--timestamps', '--follow')));
  const [oldLogs] = await Promise.all([following, restart()]);
  for (const [index, previous] of pods.slice(0, -1).entries()) {
    const readyAtMs = timeOfLine(await kubectl('logs', previous, '--timestamps'), '"event":"ready"');
    const pauseMs = timeOfLine(oldLogs[index] ?? '', '"msg":"stopping"') - readyAtMs;
    report(`the next node stopped ${milliseconds(pauseMs)} after ${previous} was ready`);
    expect(pauseMs).toBeGreaterThanOrEqual(RESTART_PAUSE_MS);
  }
}

/** Returns the timestamp of the first line that contains the text, or NaN. */
function timeOfLine(log: string, text: string): number {
  const line = linesOf(log).find((each) => each.includes(text));
  return Date.parse(line?.split(' ')[0] ?? '');
}

async function untilBackupPodRuns(): Promise<void> {
  await kubectl('rollout', 'status', 'deployment/quorate-backup', TIMEOUT);
}

/** Waits until the scheduler has placed the backup pod, or has failed to. */
async function untilBackupPodScheduled(isScheduled: boolean): Promise<void> {
  const wait = ['wait', 'pod', `--selector=${BACKUP}`, `--for=condition=PodScheduled=${isScheduled}`];
  // The command fails if the pod does not exist yet, or is replaced meanwhile.
  await waitFor(wait.join(' '), () => kubectl(...wait, '--timeout=5s'), WAIT_TIMEOUT_MS);
}

/** Adapts a step to the node with this number, and to a backup pod that is down. */
function forPodWithoutBackupPod(index: number) {
  return { replace: ['quorate-1', `quorate-${index}`], withoutBackupPod: true } as const;
}

/** Replaces the backup volume with an empty one on this worker. */
async function moveBackupVolumeTo(worker: string): Promise<void> {
  await kubectl('cordon', `--selector=kubernetes.io/hostname!=${worker}`);
  await kubectl('delete', 'pvc,pod', `--selector=${BACKUP}`);
  await runbook.shell(UPGRADE);
  await untilBackupPodRuns();
  await kubectl('uncordon', '--selector=kubernetes.io/hostname');
}

/** Returns the names of the snapshots on the backup volume, oldest first. */
async function listSnapshots(): Promise<string[]> {
  const names = await readdir(await directoryOfClaim('quorate-backup'));
  return names.filter((name) => name.endsWith('.snapshot')).toSorted();
}

async function directoryOfClaim(name: string): Promise<string> {
  const claim = await plane.api.get<{ spec: { volumeName: string } }>(
    `/api/v1/namespaces/store/persistentvolumeclaims/${name}`,
  );
  return network().path(claim.spec.volumeName);
}

/** Asserts that all nodes are running, but that a write fails and no pod is ready. */
async function expectNotBootstrapped(): Promise<void> {
  const pods = await untilPods(3, ({ status }) => status.containerStatuses?.[0]?.started === true);
  const endpoints = pods.map(({ metadata }) => `${metadata.name}.quorate-peers.store.svc.cluster.local:7400`);
  const put = `quorate put app/a lost --timeout 10s --endpoints ${endpoints.join()}`;
  await expect(runbook.shell(`kubectl --namespace=apps exec client -- ${put}`)).rejects.toThrow(
    'this node has no data',
  );
  expect((await untilPods(3, () => true)).filter(isReady)).toEqual([]);
}

async function kubectl(...args: readonly string[]): Promise<string> {
  return await plane.kubectl(['--namespace=store', ...args]);
}

/**
 * Runs the command line in the pod of the client until it succeeds. It gives a node only two seconds to
 * answer.
 */
async function quorate(...args: readonly string[]): Promise<string> {
  const exec = ['--namespace=apps', 'exec', 'client', '--', 'quorate', ...args];
  return await waitFor(`quorate ${args.join(' ')}`, () => plane.kubectl(exec), WAIT_TIMEOUT_MS);
}

async function leader(): Promise<string> {
  return (await clusterStatus()).leader;
}

async function clusterStatus(): Promise<{ readonly leader: string; readonly clusterId: string }> {
  const [line = ''] = (await quorate('status', '--check', '--output', 'json')).split('\n');
  return JSON.parse(line);
}

async function scanKeys(): Promise<string> {
  return await quorate('scan', 'app/', '--output', 'json');
}

/** Returns the end of the newest range in the log archive. */
async function archiveEnd(): Promise<{ readonly toRevision: number; readonly toTime: string }> {
  const verify = ['quorate', 'snapshot', 'verify', '/backups', '--output', 'json'];
  return JSON.parse(
    linesOf(await kubectl('exec', 'deployment/quorate-backup', '--', ...verify)).at(-1) ?? '',
  );
}

/** Waits until the log archive has every write so far, and returns its last time. */
async function untilArchived(): Promise<string> {
  const { revision }: { readonly revision: number } = JSON.parse(
    await quorate('put', 'marker', '', '--allow-empty', '--output', 'json'),
  );
  const probe = async () => {
    const { toRevision, toTime } = await archiveEnd();
    return toRevision >= revision ? toTime : undefined;
  };
  return await waitFor(`revision ${revision} in the archive`, probe, WAIT_TIMEOUT_MS);
}

/**
 * Asserts the number of data volumes, and that none is `Terminating`, as a deleted claim is until its pod
 * stops.
 */
async function expectBoundClaims(count: number): Promise<void> {
  const claims = await kubectl('get', 'pvc', `--selector=${NODES}`, '--no-headers');
  expect(linesOf(claims).map((line) => line.split(/ +/u)[1])).toEqual(Array(count).fill('Bound'));
}

function uidsOf(pods: readonly Pod[]): unknown[] {
  return pods.map(({ metadata }) => metadata.uid);
}

function isReady({ status }: Pod): boolean {
  return status.containerStatuses?.[0]?.ready === true;
}

async function untilPods(count: number, holds: (pod: Pod) => boolean): Promise<readonly Pod[]> {
  const probe = async () => {
    const { items } = await plane.api.get<ApiList<Pod>>(`${PODS}?labelSelector=${encodeURIComponent(NODES)}`);
    return items.length === count && items.every(holds) ? items : undefined;
  };
  return await waitFor(`${count} pods`, probe, WAIT_TIMEOUT_MS);
}

/** Waits until all nodes are ready and vote, and asserts that no container has crashed. */
async function untilWhole(count: number): Promise<void> {
  const pods = await untilPods(count, isReady);
  await quorate('status', '--check');
  expect(pods.map(({ status }) => status.containerStatuses?.[0]?.restartCount)).toEqual(pods.map(() => 0));
}

async function createClientFiles(): Promise<void> {
  const create = ['--namespace=apps', 'create'];
  await plane.kubectl([
    ...create,
    'secret',
    'generic',
    'keys',
    `--from-file=${network().path('admin/certs/root')}`,
  ]);
  await plane.kubectl([
    ...create,
    'configmap',
    'load',
    `--from-file=${import.meta.dirname}/support/sdk-load.mjs`,
  ]);
}

/** Starts the pod `client`, which runs Node.js with these arguments. */
async function startClient(args: readonly string[]): Promise<void> {
  const container = {
    name: 'client',
    image: QUORATE_IMAGE,
    command: ['node', ...args],
    env: [
      { name: 'QUORATE_ENDPOINTS', value: 'quorates://quorate.store.svc.cluster.local:7400' },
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

/**
 * Waits for further calls of the client, and asserts that none has failed since its start, and that its watch
 * is complete.
 */
async function expectNoFailedCall(): Promise<void> {
  const { counted } = await waitFor('the totals of the client', readTotals, WAIT_TIMEOUT_MS);
  const totals = await waitFor('further calls, and their events', async () => {
    const now = await readTotals();
    return now.failures.length > 0 || (now.counted > counted + 10 && now.watched === now.counted)
      ? now
      : undefined;
  });
  expect(totals.failures).toEqual([]);
  report(`${totals.counted} rounds of calls so far; the slowest took ${milliseconds(totals.slowestMs)}`);
}
