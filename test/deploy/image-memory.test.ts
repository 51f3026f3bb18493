/**
 * @module-tag docker
 * @module-tag long
 */
import { expect, onTestFinished, test } from 'vitest';

import { run } from '../support/engine/command.ts';
import { LABEL, nodeImage } from '../support/engine/provided.ts';
import { waitFor } from '../support/harness/wait-for.ts';

const MIB = 1_024 * 1_024;
const PRINT_HEAP = `fetch('http://127.0.0.1:7400/v1/status').then((response) => response.json())
  .then(({ heap }) => console.log(JSON.stringify(heap)))`;

test.each([
  ['half of the memory', [], { limitBytes: 3_072 * MIB, limitedBy: 'memory' }],
  ['the same if NODE_OPTIONS is replaced', ['--env=NODE_OPTIONS=--no-warnings'], { limitBytes: 3_072 * MIB }],
  [
    'lower on request',
    ['--env=NODE_OPTIONS=--max-old-space-size=512'],
    { limitBytes: 496 * MIB, limitedBy: 'v8' },
  ],
])('the heap limit of a node in a container with 6 GiB is %s', async (_limit, env, heap) => {
  const options = ['--detach', '--network=none', '--memory=6g', `--label=${LABEL}=memory`, ...env];
  const id = (
    await run('docker', ['run', ...options, nodeImage(), 'start', '--insecure', '--standalone'])
  ).trim();
  onTestFinished(async () => {
    await run('docker', ['rm', '--force', '--volumes', id]);
  });

  const printed = await waitFor('the status', () => run('docker', ['exec', id, 'node', '-e', PRINT_HEAP]));

  expect(JSON.parse(printed)).toMatchObject(heap);
});
