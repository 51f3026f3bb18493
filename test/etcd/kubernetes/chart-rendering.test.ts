/**
 * The parts of the Helm chart that chart.test.ts cannot run, and the values that the chart rejects.
 *
 * @module-tag long
 * @module-tag helm
 */
import { readFile } from 'node:fs/promises';
import path from 'node:path';

import { expect, test } from 'vitest';

import packageJson from '../../../package.json' with { type: 'json' };
import { run } from '../../support/engine/command.mjs';
import { HELM, provideFromConda } from '../../support/programs/conda-programs.mjs';

const CHART = path.resolve(import.meta.dirname, '../../../cluster/helm');
const RULES = path.join(CHART, '../prometheus/quorate.rules.yml');
const ALL_PODS = '--set=replicas=5,backup.enabled=true,drill.enabled=true';

test("the default image tag is the package's version", async () => {
  expect(await render()).toContain(`image: "quorate:${packageJson.version}"`);
});

test('the release has no hook, Job or init container that could bootstrap or restore a cluster', async () => {
  expect(await render(ALL_PODS)).not.toMatch(/helm\.sh\/hook|^kind: (?:Job|Pod)$|initContainers/mu);
});

test('cert-manager is asked for every mounted Secret, with the names of the release', async () => {
  const values = [ALL_PODS, '--set=certManager.issuerRef.name=ca,clusterDomain=example'];
  const certificates = await render(...values, '--show-only=templates/certificates.yaml');

  const mounted = (await render(ALL_PODS)).match(/kv-\w+-tls/gu) ?? [];
  expect(mounted).toHaveLength(7);
  for (const name of mounted) expect(certificates).toContain(`secretName: ${name}`);
  expect(certificates).toContain(
    '"kv-4.kv-peers.prod.svc.example","kv","kv.prod","kv.prod.svc","kv.prod.svc.example"',
  );
});

test('the PrometheusRule has every shipped alert, and the PodMonitor a job name that they select', async () => {
  const text = await render(
    '--set=metrics.enabled=true,metrics.podMonitor=true',
    `--set-file=metrics.rules=${RULES}`,
  );

  expect(text.match(/alert: \w+/gu)).toEqual((await readFile(RULES, 'utf8')).match(/alert: \w+/gu));
  expect(text).toContain('targetLabel: job, replacement: quorate/prod/kv');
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
  expect(text).toContain('claimName: "old"');
});

test.each([
  ['replicas=2', 'replicas'],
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
  const helm = path.join(await provideFromConda(HELM), 'helm');
  return await run(helm, [
    'template',
    'kv',
    CHART,
    '--namespace=prod',
    '--set=image.repository=quorate',
    ...args,
  ]);
}
