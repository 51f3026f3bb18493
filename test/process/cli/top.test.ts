/**
 * @module-tag long
 * @module-tag linux
 */
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { PutLoad } from '../../support/put-load.ts';
import { quorate, RunningCommand } from './cli-process.ts';

const TERMINAL = fileURLToPath(new URL('terminal.mjs', import.meta.url));
const ENTERED = '\u001b[?1049h';
const LEFT = '\u001b[?7h\u001b[?25h\u001b[?1049l';

test('top updates the screen, shows a failed node, and restores the terminal however it exits', async () => {
  await using cluster = await startCluster();
  const args = ['top', '--every', '200ms', '--endpoints', cluster.endpoints];
  const ways: readonly (readonly [string, string, number])[] = [
    ['q', 'q', 0],
    ['Ctrl-C', '\u0003', 130],
  ];
  for (const [name, typed, code] of ways) {
    await using top = new RunningCommand(args, {}, TERMINAL);
    await top.waitForStdout(/3 of 3 nodes up/u);
    await top.writeInput(Buffer.from(typed));
    const { out, ...ended } = await top.ended;
    expect(ended, name).toMatchObject({ code });
    expect([out.split(ENTERED).length, out.split(LEFT).length], name).toEqual([2, 2]);
  }
  await using top = new RunningCommand([...args, '--limit', '400'], { NO_COLOR: '1' }, TERMINAL);
  await top.waitForStdout(/3 of 3 nodes up/u);
  const [follower] = await cluster.followers();
  await follower?.kill9();
  await top.waitForStdout(new RegExp(`${follower?.id} +down`, 'u'));
  await top.writeInput(Buffer.from('q'));
  // oxlint-disable-next-line no-control-regex -- colors are what is looked for
  expect((await top.ended).out).not.toMatch(/\u001b\[\d+m/u);
});

test('top without a terminal prints lines with the rates per second', async () => {
  await using cluster = await startCluster();
  const load = new PutLoad(await cluster.connect());
  const { code, out, err } = await quorate([
    'top',
    '--limit',
    '2',
    '-o',
    'json',
    '--endpoints',
    cluster.endpoints,
  ]);
  await load.stop();
  expect({ code, err }).toEqual({ code: 0, err: '' });
  const looks = out
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
  expect(looks).toHaveLength(2);
  expect(looks[1]).toMatchObject({ nodes: [{ id: 'n1' }, { id: 'n2' }, { id: 'n3' }] });
  expect(looks[1].writesPerSecond).toBeGreaterThan(0);
});
