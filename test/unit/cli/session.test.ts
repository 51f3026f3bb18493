import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { connect } from '../../../src/client/index.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

test('the sessions of a principal can be listed and closed, and its clients continue to write', async () => {
  await using store = await StoreNode.start();
  const quorate = async (line: string): Promise<string> => {
    const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
    const code = await runCli(line.split(' '), io);
    return `${code} ${io.captured.out()}${io.captured.err()}`;
  };
  await using db = await connect(store.node.url);
  await db.put('a', '1');
  const listed = await quorate('session list --principal node -o raw');
  expect(listed).toMatch(/^0 \d+\n$/);
  const id = listed.slice(2).trim();
  expect(await quorate('session list --principal user:ci -o raw')).toBe('0 ');
  expect(await quorate(`session close ${id}`)).toBe(`0 ${id}\n`);
  expect(await quorate(`session close ${id}`)).toMatch(/^3 error\[NOT_FOUND\]/);
  await db.put('a', '2');
  expect(await quorate('session close --principal node')).toBe('0 1\n');
  expect(await quorate('session close')).toMatch(/^2 .*specify either ID or --principal/s);
  await quorate('lease grant 1m');
  await quorate('fence set jobs/ nightly');
  expect(await quorate('lease revoke --principal node')).toBe('0 1\nrevoked 1 lease\n');
  expect(await quorate('fence remove --principal node')).toBe('0 1\n');
  expect(await quorate('lease revoke 5 --principal node')).toMatch(/^2 /);
  await db.put('jobs/1', 'free again');
});
