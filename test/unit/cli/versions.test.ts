import { expect, test } from 'vitest';

import { runCli } from '../../../src/cli/program.ts';
import { StoreNode } from '../client/store-node.ts';
import { fakeIo } from './fake-io.ts';

test.each([
  ['revert k 2', 'COMPACTED'],
  ['revert k --previous', 'COMPACTED'],
  ['history k --max-revision 2', 'COMPACTED'],
  ['revert new --previous', 'NOT_FOUND'],
  ['history absent', 'NOT_FOUND'],
])('after compact --all, %s fails with %s', async (line, code) => {
  await using store = await StoreNode.start();
  const io = fakeIo({ env: { QUORATE_ENDPOINTS: store.node.url } });
  for (const step of ['put k 1', 'put k 2', 'put new 1', 'compact --all']) {
    expect(await runCli(step.split(' '), io)).toBe(0);
  }
  await runCli(line.split(' '), io);
  expect(io.captured.err()).toContain(`error[${code}]`);
});
