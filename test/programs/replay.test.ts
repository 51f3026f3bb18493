/**
 * @module-tag long
 * @module-tag etcd
 * @module-tag go
 */
import { execFile } from 'node:child_process';
import path from 'node:path';
import { promisify } from 'node:util';

import { expect, test } from 'vitest';

import { buildGoProgram } from '../../scripts/support/go-programs.mjs';
import { EtcdProcess } from '../etcd/support/etcd-process.ts';
import { startCluster } from '../support/cluster.ts';

test('Kubernetes, Vault, Traefik and CoreDNS get the same responses from a follower as from etcd', async () => {
  const replay = await buildGoProgram(path.join(import.meta.dirname, 'replay.go'));
  const responsesOf = async ({ client }: { readonly client: string }): Promise<readonly string[]> =>
    (await promisify(execFile)(replay, [client])).stdout.trim().split('\n');
  await using etcd = await EtcdProcess.start();
  await using cluster = await startCluster();
  const [follower = expect.unreachable('two followers')] = await cluster.followers();
  const expected = await responsesOf(etcd);
  expect(expected.at(-1)).toContain('tally=|||||||| ');
  expect(await responsesOf(follower)).toEqual(expected);
});
