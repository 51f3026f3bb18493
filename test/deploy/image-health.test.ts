/**
 * @module-tag docker
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';

import { run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';

test.each([
  ['the default', [], ['--standalone']],
  ['a variable', ['--env=QUORATE_CLIENT=0.0.0.0:2379'], ['--standalone']],
  ['a flag', [], ['--standalone', '--client', '127.0.0.2:2379']],
  // Without a value, --env removes the image's variable, which would override the file.
  ['a file', ['--env=QUORATE_CLIENT'], ['--config=cluster/three-node/n2.json']],
])('the health check of the image uses the client address from %s', async (_source, env, flags) => {
  expect(await healthOf(env, ['start', '--insecure', ...flags])).toContain('"Status":"healthy"');
});

test('the health check uses no proxy, which Node.js can take from the environment', async () => {
  const variables = ['NODE_USE_ENV_PROXY=1', 'HTTP_PROXY=http://127.0.0.1:9', 'NO_PROXY=localhost,127.0.0.1'];
  const env = variables.map((variable) => `--env=${variable}`);
  expect(await healthOf(env, ['start', '--insecure', '--standalone'])).toContain('"Status":"healthy"');
});

test('a container that runs the backup job is healthy', async () => {
  expect(await healthOf([], ['snapshot', 'save', '/data', '--every=1h'])).toContain('"Status":"healthy"');
});

async function healthOf(env: readonly string[], args: readonly string[]): Promise<string> {
  const options = ['--detach', '--network=none', `--label=${LABEL}=health`, '--health-start-period=25s'];
  const id = (await run('docker', ['run', ...options, ...env, nodeImage(), ...args])).trim();
  onTestFinished(async () => {
    await run('docker', ['rm', '--force', '--volumes', id]);
  });
  return await waitFor('the result of the check', async () => {
    const text = await run('docker', ['inspect', '--format={{json .State.Health}}', id]);
    return text.includes('"Status":"starting"') ? undefined : text;
  });
}
