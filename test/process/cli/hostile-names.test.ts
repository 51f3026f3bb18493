/** Names and values that contain quotes or terminal escapes stay text. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';

import type { Db } from '../../../src/client/index.ts';
import { Cluster } from '../../support/harness/cluster.ts';
import { MAIN, quorate } from './cli-process.ts';

const NAME = "o'neil \u001b[31m\u009b2J\u200d$HOME";
const CONTROL_CHARACTER = /(?!\n)[\p{Cc}\p{Cf}]/u;

let cluster: Cluster;
let db: Db;
let env: Record<string, string>;

beforeAll(async () => {
  cluster = await Cluster.start({ nodes: 1 });
  db = await cluster.connect();
  env = { QUORATE_ENDPOINTS: cluster.endpoints };
  await db.put(NAME, NAME);
  await db.lock(NAME, { label: NAME });
  await db.queue(NAME).push(NAME);
});

afterAll(() => cluster.dispose());

test('the command that `lock` suggests for a held lock runs in a shell', async () => {
  const { err } = await quorate(['lock', '--timeout', '300ms', NAME, '--', 'true'], { env });
  const [, command] = /hint: (quorate .*) shows the holder/u.exec(err) ?? expect.fail(err);
  const script = `quorate() { "$NODE" "$MAIN" "$@"; }; ${command}`;
  const { stdout } = await promisify(execFile)('bash', ['-c', script], {
    env: { ...process.env, ...env, NODE: process.execPath, MAIN },
  });
  expect(stdout).toContain(String.raw`o'neil \x1b[31m`);
});

test.for([
  ['scan', 'o', '-o', 'table'],
  ['locks', '-o', 'table'],
  ['queue', 'list', '-o', 'table'],
  ['get', `${NAME}/missing`],
])('%s prints a name without its control characters', async (args) => {
  const { out, err } = await quorate(args, { env });
  expect(out + err).toContain(String.raw`\x1b[31m`);
  expect(out + err).not.toMatch(CONTROL_CHARACTER);
});

test('an export on standard output keeps such a name', async () => {
  const { out } = await quorate(['export', '-'], { env });
  expect(
    out
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line)),
  ).toContainEqual({ key: NAME, value: NAME });
});
