import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

async function quorate(store: StoreNode, line: string) {
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  const code = await runCli(line.split(' '), io);
  return { code, out: io.captured.out(), err: io.captured.err() };
}

/** Runs a command whose response is lost. Returns the operation that its hint names. */
async function unheard(store: StoreNode, line: string): Promise<string> {
  store.shouldRespond = ({ type }) => type !== 'put';
  const lost = await quorate(store, `${line} --timeout 800ms`);
  store.shouldRespond = () => true;
  expect(lost.code).toBe(6);
  expect(lost.err).toContain('the outcome of the operation is unknown');
  return /quorate resolve (\d+\/\d+)/.exec(lost.err)?.[1] ?? '';
}

test('a write with an unknown result prints a resolve command, which reports the result when it is run later', async () => {
  await using store = await StoreNode.start();
  const operation = await unheard(store, 'put a 1');
  const told = await quorate(store, `resolve ${operation} -o json`);
  expect(told).toMatchObject({ code: 0, err: '' });
  expect(JSON.parse(told.out)).toEqual({ outcome: 'applied', revision: 2 });
});

test('the suggested resolve command contains the --endpoints of the original command line', async () => {
  await using store = await StoreNode.start();
  store.shouldRespond = ({ type }) => type !== 'put';
  for (const flag of [`--endpoints ${store.node.url}`, `--endpoints=${store.node.url}`]) {
    const io = fakeIo();
    expect(await runCli(`put a 1 --timeout 800ms ${flag}`.split(' '), io)).toBe(6);
    expect(io.captured.err()).toMatch(
      new RegExp(`quorate resolve \\d+/\\d+ --endpoints ${store.node.url} to check whether`, 'u'),
    );
  }
});

test('a write that is interrupted by Ctrl-C before its response prints a resolve command that reports its result', async () => {
  await using store = await StoreNode.start();
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  const sent = new Promise<void>((resolve) => {
    store.shouldRespond = ({ type }) => {
      if (type === 'put') resolve();
      return type !== 'put';
    };
  });
  const running = runCli(['put', 'a', '1'], io);
  await sent;
  process.emit('SIGINT', 'SIGINT');
  expect(await running).toBe(130);
  const operation = /quorate resolve (\d+\/\d+)/.exec(io.captured.err())?.[1] ?? '';
  expect(await quorate(store, `resolve ${operation}`)).toMatchObject({ code: 0, out: '2\n' });
});

test('resolve exits with 4 for a write that was not applied, and gives the reason if the write was rejected', async () => {
  await using store = await StoreNode.start();
  await quorate(store, 'put a 1');
  const operation = await unheard(store, 'put a 2 --if-absent');
  const rejected = await quorate(store, `resolve ${operation}`);
  expect(rejected).toMatchObject({ code: 4, out: '' });
  expect(rejected.err).toContain('the write was not applied: condition failed');
  const [session] = operation.split('/');
  const never = await quorate(store, `resolve ${session}/7`);
  expect(never).toMatchObject({ code: 4, out: '' });
  expect(never.err).toContain('error[WRITE_CANCELED]');
  expect(await quorate(store, 'resolve nonsense')).toMatchObject({ code: 2 });
});
