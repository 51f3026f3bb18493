/**
 * Runs the image with the settings that the testing guide gives for a service of a CI job.
 * @module-tag docker
 * @module-tag long
 */
import { randomUUID } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';

import { connect } from '../../src/client/index.ts';
import { attempt, run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { readText } from '../tidy/repository.ts';

const PUT = "require('quorate-kv').connect().then((db) => db.put('by', 'job').then(() => db.close()))";

function variablesIn(yaml: string): readonly string[] {
  return [...yaml.matchAll(/(QUORATE_\w+): "?([^"\n]+)/gu)].map(
    ([, name, value]) => `--env=${name}=${value}`,
  );
}

// GitLab also passes the variables of a job to its services.
test.each([
  { system: 'GitHub Actions', serviceName: /services:\s+(\w+):/u, sharesVariables: false },
  { system: 'GitLab CI', serviceName: /alias: (\w+)/u, sharesVariables: true },
])('a job of $system reaches the service by its name and by a published port', async (row) => {
  const [, yaml = ''] = readText('docs/guide/testing.md').split(`In ${row.system}:`)[1]?.split('```') ?? [];
  const [service = ''] = /^( +)services:\n(?:\1 .*\n)+/mu.exec(yaml) ?? [];
  const [, alias] = row.serviceName.exec(service) ?? [];
  const scope = `service-${randomUUID()}`;
  const label = `--label=${LABEL}=${scope}`;
  await run('docker', ['network', 'create', label, scope]);
  onTestFinished(async () => {
    await attempt('docker', ['rm', '--force', '--volumes', scope]);
    await run('docker', ['network', 'rm', scope]);
  });
  const start = ['run', label, `--network=${scope}`];
  const options = ['--detach', `--name=${scope}`, `--network-alias=${alias}`, '--publish=127.0.0.1::7400'];
  await run('docker', [
    ...start,
    ...options,
    ...variablesIn(row.sharesVariables ? yaml : service),
    nodeImage(),
  ]);
  const health = () => run('docker', ['inspect', '--format={{.State.Health.Status}}', scope]);
  await waitFor('a healthy service', async () => (await health()) === 'healthy\n' || undefined);

  const job = [...start, '--rm', ...variablesIn(yaml.replace(service, ''))];
  await run('docker', [...job, '--entrypoint=node', nodeImage(), '--eval', PUT]);
  expect(await run('docker', [...job, nodeImage(), 'get', 'by'])).toContain('job');
  expect(await run('docker', [...job, nodeImage(), 'get', 'by', '--endpoints', `${alias}.`])).toContain(
    'job',
  );

  const address = (await run('docker', ['port', scope, '7400'])).trim();
  await using db = await connect(`quorate://${address.replace('127.0.0.1', 'localhost')}`);
  expect((await db.get('by'))?.text()).toBe('job');
});
