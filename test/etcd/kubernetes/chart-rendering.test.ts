/**
 * The parts of the Helm chart that chart.test.ts cannot run, and the values that the chart rejects.
 *
 * @module-tag long
 * @module-tag helm
 */
import { cp, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

import packageJson from '../../../package.json' with { type: 'json' };
import { run } from '../../support/engine/command.ts';
import { HELM, provideFromConda } from '../../support/programs/conda-programs.ts';

const CHART = path.resolve(import.meta.dirname, '../../../cluster/helm');
const RULES = path.join(CHART, '../prometheus/quorate.rules.yml');
const GUIDE = path.join(CHART, '../../docs/operate/kubernetes.md');
const RELEASE = ['kv', CHART, '--namespace=prod', '--set=image.repository=quorate,image.tag=v1'];
const NODES = '--show-only=templates/statefulset.yaml';
const ALL_PODS = '--set=replicas=5,backup.enabled=true,drill.enabled=true';
/** The nodes, the backup, the drill, and three for a restore. */
const POD_TEMPLATES = 6;
const IMAGES = /(?<=image: "?)[^"\s]+/gu;

test("the chart has no default image tag, and it and the guide suggest the package's version", async () => {
  await expect(helm('template', CHART, '--set=image.repository=quorate')).rejects.toThrow(
    `${packageJson.version} for a new cluster`,
  );
  expect(await readFile(GUIDE, 'utf8')).toContain(`image.tag=${packageJson.version},`);
});

test.each([
  ['mirror.example', 'quorate', 'mirror.example/quorate'],
  ['mirror.example/', 'team/quorate', 'mirror.example/team/quorate'],
  ['mirror.example', 'registry.example/team/quorate', 'mirror.example/team/quorate'],
  ['mirror.example', 'localhost/quorate', 'mirror.example/quorate'],
  ['mirror:5000/cache', 'registry:5000/quorate', 'mirror:5000/cache/quorate'],
  ['mirror.example/cache', 'mirror.example/cache/quorate', 'mirror.example/cache/quorate'],
])('the global registry %s turns %s into %s in every pod', async (registry, repository, expected) => {
  const text = await render(
    ALL_PODS,
    `--set=global.imageRegistry=${registry},image.repository=${repository}`,
  );

  expect(text.match(IMAGES)).toEqual(Array(POD_TEMPLATES).fill(`${expected}:v1`));
});

test("every pod gets the global and the chart's pull secrets once, from either list form", async () => {
  const text = await render(
    ALL_PODS,
    '--set-json=global.imagePullSecrets=["pull-a",{"name":"pull-b"}]',
    '--set-json=image.pullSecrets=[{"name":"pull-a"},"pull-c"]',
  );

  expect(text.match(/(?<=name"?: ?"?pull-)\w/gu)?.join('')).toBe('abc'.repeat(POD_TEMPLATES));
});

test('every pod names its default container', async () => {
  const names = (await render(ALL_PODS)).match(/(?<=default-container"?: ?"?)\w+/gu);

  expect(names?.toSorted()).toEqual(['backup', 'drill', 'quorate', 'restore', 'restore', 'restore']);
});

test('the preStop hook does not load an agent from NODE_OPTIONS', async () => {
  const [hook = ''] = /(?<=preStop:\s+exec:\s+command:\n)(?: +- .*\n)+/u.exec(await render(NODES)) ?? [];
  const [program = '', ...args] = hook.replace('20_000', '0').match(/(?<=- ).*/gu) ?? [];

  expect(await run(program, args, { env: { NODE_OPTIONS: '--require=/missing-agent' } })).toBe('');
});

test('a short grace period is accepted only with another preStop hook', async () => {
  const grace = '--set=podTemplate.spec.terminationGracePeriodSeconds=15';
  const containers = [{ name: 'quorate', lifecycle: { preStop: { exec: { command: ['sleep', '3'] } } } }];

  await expect(render(grace)).rejects.toThrow('set at least 30');
  await render(grace, `--set-json=podTemplate.spec.containers=${JSON.stringify(containers)}`);
});

test('the release has no hook, Job or init container that could bootstrap or restore a cluster', async () => {
  expect(await render(ALL_PODS)).not.toMatch(/helm\.sh\/hook|^kind: (?:Job|Pod)$|initContainers/mu);
});

test('cert-manager is asked for every mounted Secret, with the names of the release', async () => {
  const values = [ALL_PODS, '--set=certManager.issuerRef.name=ca,clusterDomain=example'];
  const certificates = await render(...values, '--show-only=templates/certificates.yaml');

  const mounted = (await render(ALL_PODS)).match(/kv-quorate-\w+-tls/gu) ?? [];
  expect(mounted).toHaveLength(7);
  for (const name of mounted) expect(certificates).toContain(`secretName: ${name}`);
  expect(certificates).toContain(
    '"kv-quorate-4.kv-quorate-peers.prod.svc.example","kv-quorate","kv-quorate.prod","kv-quorate.prod.svc","kv-quorate.prod.svc.example"',
  );
});

test('the PrometheusRule has every shipped alert, and the PodMonitor a job name that they select', async () => {
  const text = await render(
    '--set=metrics.enabled=true,metrics.podMonitor=true',
    `--set-file=metrics.rules=${RULES}`,
  );

  expect(text.match(/alert: \w+/gu)).toEqual((await readFile(RULES, 'utf8')).match(/alert: \w+/gu));
  expect(text).toContain('targetLabel: job, replacement: quorate/prod/kv-quorate ');
});

test('an empty list of scrapers closes the metrics port', async () => {
  const policy = '--set=networkPolicy.enabled=true';

  expect(await render(policy)).toContain('port: 7402');
  expect(await render(policy, '--set-json=networkPolicy.scrapers=[]')).not.toContain('port: 7402');
});

test('a large number in a setting is rendered without an exponent', async () => {
  expect(await render('--set-json=env.QUORATE_SNAPSHOT_LOG_BYTES=67108864')).toContain('"67108864"');
});

test('a restore can read an existing backup volume while scheduled backups are disabled', async () => {
  const text = await render('--set=backup.existingClaim=old', '--show-only=templates/configmap.yaml');

  expect(text).toContain('mountPath: /backups');
  expect(text).toContain('claimName: old');
});

test('the upload sidecar has the rclone options of the systemd unit, and uses the global registry', async () => {
  const unit = await readFile(path.join(CHART, '../systemd/quorate-upload.service'), 'utf8');
  const [options = 'missing'] = /offsite: .*\\\n.*/u.exec(unit) ?? [];

  const text = await render(ALL_PODS, '--set=backup.upload.enabled=true,global.imageRegistry=mirror.example');

  expect(text.replaceAll(/\s+/gu, ' ')).toContain(
    `rclone copy /backups ${options.replaceAll(/\s+/gu, ' ')} &&`,
  );
  expect(text).toContain('image: mirror.example/rclone/rclone:');
});

test('a restore from a local file does not need the backup volume', async () => {
  const text = await render(ALL_PODS, '--show-only=templates/configmap.yaml');

  const [pod] = /stdin-trial-pod:.*?(?=backups-trial-pod:)/su.exec(text) ?? [];
  expect(pod).toContain('emptyDir');
  expect(pod).not.toContain('claimName');
});

test('the notes bootstrap the cluster with the access rules of the guide', async () => {
  const rules = /printf [^|]*\|\s+quorate init --access -/u;
  const [inGuide = 'missing'] = rules.exec((await readFile(GUIDE, 'utf8')).replaceAll(/\s+/gu, ' ')) ?? [];

  expect((await renderNotes()).replaceAll(/\s+/gu, ' ')).toContain(inGuide);
});

test("a failed download of the administrator's certificate keeps the previous one", async () => {
  const notes = await renderNotes('--set=certManager.issuerRef.name=ca');
  const [download] = /^ {2}mkdir.*?\n\n/msu.exec(notes) ?? [];
  const cwd = await temporaryDirectory();
  const script = `mkdir -p certs/root; echo previous >certs/root/tls.key\n${download}cat certs/root/tls.key`;

  // kubectl is either missing or has no cluster.
  expect(await run('sh', ['-c', script], { cwd, env: { KUBECONFIG: '/dev/null' } })).toBe('previous\n');
});

test("nodes need separate workers unless the preset is soft, even with the user's own affinity", async () => {
  const own = {
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [{ topologyKey: 'rack' }] },
  };

  expect(await render(NODES, `--set-json=affinity=${JSON.stringify(own)}`)).toMatch(
    /requiredDuringScheduling.*topologyKey: kubernetes.io\/hostname\s+- topologyKey: rack/su,
  );
  expect(await render('--set=podAntiAffinityPreset=soft')).not.toContain('requiredDuringScheduling');
});

test.each([
  '--api-versions=security.openshift.io/v1',
  '--set=podSecurityContext.runAsUser=null,podSecurityContext.runAsGroup=null,podSecurityContext.fsGroup=null',
])('%s leaves the user IDs to the platform, and the other restrictions remain', async (flag) => {
  const text = await render(ALL_PODS, flag);

  expect(text).not.toContain('10001');
  expect(text).toContain('runAsNonRoot: true');
  expect(await render()).toContain('runAsUser: 10001');
});

test.each(['statefulset', 'backup', 'drill', 'configmap'])(
  'the pods in %s.yaml get the labels, annotations and service account',
  async (file) => {
    const values = '--set=podLabels.team=billing,podAnnotations.owner=alice,serviceAccount.name=robot';

    const text = await render(ALL_PODS, values, `--show-only=templates/${file}.yaml`);

    for (const value of ['billing', 'alice', 'robot']) expect(text).toContain(value);
  },
);

test("a pod template changes the chart's container and keeps its other fields", async () => {
  const env = [
    { name: 'QUORATE_DRILLS', value: 'changed' },
    { name: 'ADDED', value: 'new' },
  ];
  const spec = { containers: [{ name: 'quorate', env, livenessProbe: { periodSeconds: 77 } }] };

  const text = await render(NODES, `--set-json=podTemplate=${JSON.stringify({ spec })}`);

  expect(text).toMatch(/QUORATE_ID.*QUORATE_DRILLS\s+value: changed\s+- name: ADDED/su);
  expect(text).toMatch(/path: \/livez\s+port: client\s+scheme: HTTPS\s+periodSeconds: 77/u);
  expect(text.match(/image: |QUORATE_DRILLS/gu)).toEqual(['QUORATE_DRILLS', 'image: ']);
});

test("the README's pod templates add a sidecar after the backup container, and a priority class", async () => {
  const [, values = ''] =
    /```yaml\n(podTemplate:.*?)```/su.exec(await readFile(path.join(CHART, 'README.md'), 'utf8')) ?? [];
  const file = path.join(await temporaryDirectory(), 'values.yaml');
  await writeFile(file, values);

  expect(await render(`--values=${file}`, '--show-only=templates/backup.yaml')).toMatch(
    /name: backup\n.*name: scan\n/su,
  );
  expect(await render(`--values=${file}`, NODES)).toContain('priorityClassName: databases');
});

test('two subcharts share their parent’s global values but no name or selector, and a third is disabled', async () => {
  const parent = await temporaryDirectory();
  const dependencies = ['locks', 'jobs', 'unused'].map((alias) => ({
    name: 'quorate',
    version: '*',
    alias,
    condition: `${alias}.enabled`,
  }));
  const common = { image: { repository: 'quorate', tag: 'v1' }, backup: { enabled: true }, enabled: true };
  const global = { imageRegistry: 'mirror.example', imagePullSecrets: ['pull-a'], unrelated: true };
  await cp(CHART, path.join(parent, 'charts/quorate'), { recursive: true });
  await writeFile(
    path.join(parent, 'Chart.yaml'),
    JSON.stringify({ apiVersion: 'v2', name: 'shop', version: '1.0.0', dependencies }),
  );
  await writeFile(
    path.join(parent, 'values.yaml'),
    JSON.stringify({ global, locks: common, jobs: common, unused: { enabled: false } }),
  );

  const text = await helm('template', 'shop', parent);

  const found = (pattern: RegExp): Set<string> => new Set(text.match(pattern));
  expect(found(/(?<=^ {2}name: "?)\w+(?:-\w+)?/gmu)).toEqual(new Set(['shop-locks', 'shop-jobs']));
  expect(found(/(?<=app.kubernetes.io\/name"?: ?"?)\w+/gu)).toEqual(new Set(['locks', 'jobs']));
  expect(found(IMAGES)).toEqual(new Set(['mirror.example/quorate:v1']));
  expect(text).toContain('- name: pull-a');
});

test('optional pod values can be null', async () => {
  const names = [
    'global',
    'affinity',
    'podLabels',
    'podAnnotations',
    'podTemplate',
    'podSecurityContext',
    'serviceAccount',
    'resources',
  ];

  expect(await render(ALL_PODS, ...names.map((name) => `--set=${name}=null`))).toContain(
    'requiredDuringScheduling',
  );
});

test('fullnameOverride replaces the name of the release everywhere but in its label', async () => {
  const values =
    '--set=fullnameOverride=db,certManager.issuerRef.name=ca,networkPolicy.enabled=true,serviceAccount.create=true';

  expect(await render(ALL_PODS, values)).not.toMatch(/(?<!instance"?: ?"?)\bkv\b/u);
});

test.each([
  ['replicas=2', 'replicas'],
  ['clusterDomain=cluster.local.', 'clusterDomain'],
  ['global.imagePullSecrets=mirror', 'imagePullSecrets'],
  ['enabled=false', 'condition: quorate.enabled'],
  ['podTemplate.containers[0].name=upload', 'containers'],
  [`nameOverride=${'x'.repeat(44)}`, 'set fullnameOverride'],
  ['backup.upload.enabled=true', 'requires backup.enabled'],
  ['backup.enable=true', 'enable'],
  ['image.repository=', 'image.repository is required'],
  ['env.QUORATE_STANDALONE=true', 'QUORATE_STANDALONE'],
  ['env.QUORATE_REQUIRE_CLIENT_CERTIFICATE=true', 'requires metrics.enabled'],
  ['metrics.podMonitor=true', 'requires metrics.enabled'],
  ['metrics.rules=quorate.rules.yml', 'use --set-file'],
])('%s is rejected', async (value, message) => {
  await expect(render(`--set=${value}`)).rejects.toThrow(message);
});

async function render(...args: readonly string[]): Promise<string> {
  return await helm('template', ...RELEASE, ...args);
}

async function renderNotes(...args: readonly string[]): Promise<string> {
  return (await helm('install', ...RELEASE, '--dry-run=client', ...args)).split('\nNOTES:\n')[1] ?? '';
}

async function helm(...args: readonly string[]): Promise<string> {
  return await run(path.join(await provideFromConda(HELM), 'helm'), args);
}

async function temporaryDirectory(): Promise<string> {
  const dir = await mkdtemp(path.join(tmpdir(), 'quorate-chart-'));
  onTestFinished(() => rm(dir, { recursive: true }));
  return dir;
}
