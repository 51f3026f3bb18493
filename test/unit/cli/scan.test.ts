import { expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { runCli } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

test('scan --count omits the internal keys under ~, even if more are written while it counts', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('own', '');
  let written = 0;
  store.responsesRead = (response) => {
    written += 1;
    void db.put(`~drill/${written}`, '').then(response);
  };
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  expect(await runCli(['scan', '--count', '-o', 'raw'], io)).toBe(0);
  expect(io.said.out()).toBe('1\n');
  expect(written).toBeGreaterThan(3);
});
