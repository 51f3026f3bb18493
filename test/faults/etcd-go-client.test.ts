/**
 * etcd's own Go client while nodes stop, start and are partitioned. That client decides which calls are
 * repeated.
 * @module-tag long
 * @module-tag linux
 * @module-tag go
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { beforeAll, expect, test } from 'vitest';

import { type Cluster, NO_SPONTANEOUS_ELECTION, startCluster } from '../support/cluster.ts';
import { withFaults } from '../support/faults/with-faults.ts';
import { waitFor } from '../support/harness/wait-for.ts';
import { buildGoProgram } from '../support/programs/go-programs.ts';
import { report } from '../support/report.ts';

/** As in etcd-go-client.go. */
const WORKERS = 8;
const BUILD_TIMEOUT_MS = 600_000;

let program = '';
beforeAll(async () => {
  program = await buildGoProgram(path.join(import.meta.dirname, 'etcd-go-client.go'));
}, BUILD_TIMEOUT_MS);

test('no call fails while a follower and then the leader are stopped and started', async () => {
  await using cluster = await startCluster({ args: NO_SPONTANEOUS_ELECTION });
  using load = new Load(cluster);
  const [follower = expect.unreachable('two followers')] = await cluster.followers();
  for (const node of [follower, await cluster.leader()]) {
    await load.progress();
    await node.stop();
    await load.progress();
    await node.start();
  }
  expect(await load.finish()).toEqual([]);
});

test('a leader that is partitioned fails only writes that were on their way, and none is applied twice', async () => {
  await using cluster = await startCluster(withFaults());
  using load = new Load(cluster);
  await load.progress();
  await cluster.isolate(await cluster.leader());
  // The client keeps sending a third of its calls to the former leader.
  for (let count = 0; count < 3; count += 1) await load.progress();
  await cluster.heal();
  await load.progress();
  const complaints = await load.finish();
  report(`${complaints.length} failed calls of ${WORKERS} workers`);
  expect(complaints.filter((line) => !line.startsWith('failed: etcdserver: request timed out'))).toEqual([]);
});

class Load implements Disposable {
  readonly #child;
  readonly #exited: Promise<readonly unknown[]>;
  readonly #complaints: string[] = [];
  #steps = 0;

  constructor({ nodes }: Cluster) {
    const addresses = nodes.map(({ client }) => client);
    this.#child = spawn(program, addresses, { stdio: ['pipe', 'pipe', 'inherit'] });
    this.#exited = once(this.#child, 'close');
    createInterface(this.#child.stdout).on('line', (line) => {
      if (line === 'ok') this.#steps += 1;
      else this.#complaints.push(line);
    });
  }

  /** Resolves after at least 40 further rounds of calls. */
  async progress(): Promise<void> {
    const enough = this.#steps + 2;
    await waitFor('more calls', () => (this.#steps >= enough ? true : undefined));
  }

  /** Returns the failed calls and the broken guarantees. */
  async finish(): Promise<readonly string[]> {
    this.#child.stdin.end();
    expect(await this.#exited).toEqual([0, null]);
    return this.#complaints;
  }

  [Symbol.dispose](): void {
    this.#child.kill('SIGKILL');
  }
}
