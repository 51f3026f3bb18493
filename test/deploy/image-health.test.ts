/**
 * @module-tag docker
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';

import { run } from '../support/engine/command.mjs';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.mjs';

const START = 'quorate start --standalone --insecure';

test.each([
  ['the default', `exec ${START}`],
  ['a variable', `QUORATE_CLIENT=0.0.0.0:2379 ${START}`],
  ['a flag', `${START} --client 127.0.0.2:2379`],
  ['a file', `unset QUORATE_CLIENT; cd /certs; echo '{"client":"0.0.0.0:2379"}' >c; ${START} --config=c`],
])('the health check of the image uses the client address from %s', async (_source, script) => {
  const options = ['--detach', '--network=none', `--label=${LABEL}=health`, '--health-interval=1s'];
  const id = (await run('docker', ['run', ...options, '--entrypoint=sh', nodeImage(), '-c', script])).trim();
  onTestFinished(async () => void (await run('docker', ['rm', '--force', '--volumes', id])));
  const health = await waitFor('the result of the check', async () => {
    const text = await run('docker', ['inspect', '--format={{json .State.Health}}', id]);
    return text.includes('"Status":"starting"') ? undefined : text;
  });
  expect(health).toContain('"Status":"healthy"');
});
