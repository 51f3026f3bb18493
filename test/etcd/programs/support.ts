import path from 'node:path';
import { onTestFailed, onTestFinished } from 'vitest';

import type { Cluster, LocalNode } from '../../support/cluster.ts';
import { ProcessGroup } from '../../support/harness/process-group.ts';
import { type Command, SupervisedProcess } from '../../support/harness/supervised-process.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { CLIENTS_OF_ETCD, provideFromConda } from '../../support/programs/conda-programs.ts';

/** The jobs that must succeed before the first kill, and after each. */
const JOBS_BETWEEN_KILLS = 5;
/** If the program has ended, jobs fail at once, and would keep this process busy for ever. */
const MAX_FAILURES = 1_000;

export async function pathOf(program: 'vault' | 'coredns' | 'traefik'): Promise<string> {
  return path.join(await provideFromConda(CLIENTS_OF_ETCD), program);
}

/**
 * Starts a program in a directory of its own, until the end of the test. If the test fails, its output is
 * printed.
 */
export async function startProgram(
  command: Command,
  isReady: () => Promise<boolean>,
): Promise<SupervisedProcess> {
  const group = await ProcessGroup.create();
  const program = new SupervisedProcess(path.basename(command.program), group);
  onTestFinished(async () => await group.close());
  onTestFailed(() => void process.stderr.write(`\n${program.tail()}\n`));
  program.spawn({ ...command, cwd: group.dir });
  await program.untilReady(isReady);
  return program;
}

interface Jobs {
  /** The numbers of the jobs that succeeded. */
  readonly done: readonly number[];
  readonly failures: readonly string[];
}

/**
 * Runs one job after another while the leader is killed and started again. Every node is that leader once, so
 * the program loses the node that it uses, whichever that is.
 */
export async function workThroughKills(
  cluster: Cluster,
  job: (number: number) => Promise<void>,
): Promise<Jobs> {
  const done: number[] = [];
  const failures: string[] = [];
  const ended = new AbortController();
  const work = async (): Promise<void> => {
    for (let number = 0; !ended.signal.aborted && failures.length < MAX_FAILURES; number += 1) {
      try {
        await job(number);
        done.push(number);
      } catch (error) {
        failures.push(String(error));
      }
    }
  };
  const moreJobs = async (when: string): Promise<void> => {
    const wanted = done.length + JOBS_BETWEEN_KILLS;
    await waitFor(`jobs ${when}`, () => {
      if (done.length < wanted) throw new Error(`the last failure was ${failures.at(-1) ?? 'none'}`);
      return true;
    });
  };
  const working = work();
  try {
    await moreJobs('before the first kill');
    for (const node of cluster.nodes) {
      await makeLeader(cluster, node);
      await node.kill9();
      await moreJobs(`without ${node.id}`);
      await node.start();
    }
  } finally {
    ended.abort();
    await working;
  }
  return { done, failures };
}

async function makeLeader(cluster: Cluster, node: LocalNode): Promise<void> {
  await waitFor(`${node.id} leads`, async () => {
    const { id, client } = await cluster.leader();
    if (id === node.id) return true;
    const headers = { 'quorate-request': '1' };
    await fetch(`http://${client}/v1/transfer?to=${node.id}`, { method: 'POST', headers });
    return undefined;
  });
}
