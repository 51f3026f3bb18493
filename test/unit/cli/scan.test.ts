import { expect, test } from 'vitest';
import { connect } from '../../../src/client/index.ts';
import { run } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

test('scan --count omits the internal keys under ~, even if more are written while it counts', async () => {
  await using store = await StoreNode.start();
  await using db = await connect(store.node.url);
  await db.put('own', '');
  let written = 0;
  store.answersRead = (answer) => {
    written += 1;
    void db.put(`~drill/${written}`, '').then(answer);
  };
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  expect(await run(['scan', '--count', '-o', 'raw'], io)).toBe(0);
  expect(io.said.out()).toBe('1\n');
  expect(written).toBeGreaterThan(3);
});
