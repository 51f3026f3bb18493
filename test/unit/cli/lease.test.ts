import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { ignoreStalls } from '../../support/ignore-stalls.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

async function quorate(store: StoreNode, line: string) {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

test('the keys of a lease are printed as get prints them, even if they are not UTF-8', async () => {
  await using store = await StoreNode.start();
  await quorate(store, 'lease grant 10s --id 7');
  const key = Uint8Array.of(0x63, 0xe9);
  const put = { type: 'put', conditions: [], returnPrevious: false, value: key, lease: 7n } as const;
  store.apply({ ...put, key: Buffer.from('a\tb') });
  store.apply({ ...put, key });
  expect((await quorate(store, 'lease show 7 -o table')).out).toMatch(/ KEY NAMES\n7 .* a\\tb b64:Y\+k=\n$/);
  const { keys } = JSON.parse((await quorate(store, 'lease show 7 -o json')).out);
  expect(keys).toEqual(['a\tb', { b64: 'Y+k=' }]);
});

test.each(['lease grant 10s --id 0', 'lease keep-alive 0', 'put a 1 --lease 0'])(
  '%s is an error, because lease ID cannot be 0',
  async (line) => {
    await using store = await StoreNode.start();
    const { code, err } = await quorate(store, line);
    expect(err).toMatch(/^error\[INVALID_ARGUMENT\]: .*nonzero/);
    expect(code).toBe(2);
    expect(store.node.writes).toEqual([]);
  },
);

test('keep-alive --once renews once, with the same output as renew', async () => {
  await using store = await StoreNode.start();
  await quorate(store, 'lease grant 10s --id 7');
  expect(await quorate(store, 'lease keep-alive 7 --once')).toEqual({ code: 0, out: '10000\n', err: '' });
  expect(await quorate(store, 'lease renew 7')).toEqual({ code: 0, out: '10000\n', err: '' });
  expect(await quorate(store, 'lease keep-alive 8 --once')).toMatchObject({ code: 3, out: '' });
});

test('keep-alive continues after a failed renewal, because an outage expires no lease', async () => {
  ignoreStalls();
  await using store = await StoreNode.start();
  await quorate(store, 'lease grant 150ms --id 7');
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  let answered = 0;
  store.shouldRespond = ({ type }) => {
    if (type !== 'leaseRenew') return true;
    if (io.captured.err() === '') return false;
    answered += 1;
    // Two renewals have succeeded, and the first of them was printed.
    if (answered === 2) process.emit('SIGINT', 'SIGINT');
    return true;
  };
  expect(await runCli(['lease', 'keep-alive', '7', '--timeout', '1s'], io)).toBe(0);
  expect(io.captured.err()).toMatch(/^renewal failed, retrying: n1 did not respond within .*\n$/);
  expect(io.captured.out()).toMatch(/^150\n/);
});

test("if one of a principal's leases expires in the meantime, the others are still renewed", async () => {
  await using store = await StoreNode.start();
  for (const id of [7, 8, 9]) await quorate(store, `lease grant 10s --id ${id}`);
  store.beforeWrite = (operation) => {
    if (operation.type === 'leaseRevoke' && operation.id === 7n) store.apply({ type: 'leaseRevoke', id: 8n });
  };
  expect(await quorate(store, 'lease revoke --principal node')).toEqual({
    code: 0,
    out: '2\n',
    err: 'revoked 2 leases\n',
  });
  expect(await quorate(store, 'lease list')).toMatchObject({ code: 0, out: '' });
});
