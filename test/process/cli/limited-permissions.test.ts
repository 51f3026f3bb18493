/** @module-tag long */
import { expect, test } from 'vitest';

import { Cluster } from '../../support/harness/cluster.ts';
import { quorate } from './cli-process.ts';

test('a login with permissions to only some keys can put a value from standard input, and see its age', async () => {
  await using cluster = await Cluster.start();
  const env = { QUORATE_ENDPOINTS: cluster.endpoints, QUORATE_TIMEOUT: '30s' };
  for (const [line, input] of [
    ['access password root', 'secret-word'],
    ['access apply -', 'user ada use app/*'],
    ['access password ada --user root:secret-word', 'secret-word'],
    ['put app/x - --user ada:secret-word', 'value'],
  ] as const) {
    const result = await quorate(line.split(' '), { env, input });
    expect(result.code, `${line}: ${JSON.stringify(result)}`).toBe(0);
  }
  const { out } = await quorate('history app/x -o json --user ada:secret-word'.split(' '), { env });
  expect(JSON.parse(out)).toMatchObject({ type: 'put', ageMs: expect.any(Number) });
});
