/**
 * An election with many processes. Its leader is repeatedly killed or paused. Measures the time until the
 * next leader, and checks that there are never two.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { connect } from 'quorate-kv';

import type { Cluster } from '../harness/cluster.ts';
import { Leftovers } from '../harness/leftovers.ts';
import { waitFor } from '../harness/wait-for.ts';

interface Leader {
  readonly token: number;
  readonly program: Program;
}

interface Program {
  readonly child: ChildProcess;
}

export type Fault = 'killed' | 'paused';

export interface Plan {
  readonly programs: number;
  /** The number of candidates in each program. */
  readonly candidates: number;
  readonly ttlMs: number;
}

const PROGRAM = fileURLToPath(new URL('candidate-process.ts', import.meta.url));
const ELECTION = 'trial';
const WAIT_TIMEOUT_MS = 20_000;

export class ElectionTrial {
  readonly #cluster: Cluster;
  readonly #plan: Plan;
  readonly #leftovers = new Leftovers();
  /** In the order of their messages. */
  readonly #leaders: Leader[] = [];
  /** Tokens with which a write was too late. */
  readonly #rejected = new Set<number>();

  constructor(cluster: Cluster, plan: Plan) {
    this.#cluster = cluster;
    this.#plan = plan;
  }

  /** Resolves when all candidates are queued. */
  async begin(): Promise<void> {
    for (let program = 0; program < this.#plan.programs; program += 1) this.#launch();
    await this.#allStand();
  }

  /**
   * Kills or pauses the leader's process, and optionally the node that leads the cluster. Returns the time
   * until another leader has written. When it resolves, all processes run again, and a paused leader's late
   * write was rejected.
   */
  async round(fault: Fault, withNode: boolean): Promise<number> {
    const { token, program } = await this.#leaderAfter(0);
    const node = withNode ? await this.#cluster.leader() : null;
    const since = performance.now();
    program.child.kill(fault === 'killed' ? 'SIGKILL' : 'SIGSTOP');
    const gone = node?.kill9();
    await this.#leaderAfter(token);
    const tookMs = performance.now() - since;
    await gone;
    await node?.start();
    if (fault === 'killed') {
      this.#launch();
    } else {
      program.child.kill('SIGCONT');
      await waitFor(
        'the stale leader rejected',
        () => this.#rejected.has(token) || undefined,
        WAIT_TIMEOUT_MS,
      );
    }
    await this.#allStand();
    return tookMs;
  }

  /** Returns the violations that the store and the processes report. It is empty if there are none. */
  async violations(): Promise<string[]> {
    const tokens = this.#leaders.map(({ token }) => token);
    const twice = tokens.filter((token, place) => tokens.indexOf(token) !== place);
    const violations = twice.map((token) => `two were elected with token ${token}`);
    const db = await connect(this.#cluster.endpoints);
    try {
      const { revision } = await db.getWithMetadata(ELECTION);
      let highest = 0;
      for await (const batch of db.watch(ELECTION, { from: 1, progress: 100 })) {
        for (const { entry } of batch.events) {
          const token = Number(entry?.text());
          if (token < highest) {
            violations.push(`${token} wrote after ${highest}, at revision ${batch.revision}`);
          }
          highest = Math.max(highest, token);
        }
        if (batch.revision >= revision) break;
      }
    } finally {
      await db.close();
    }
    return violations;
  }

  async end(): Promise<void> {
    await this.#leftovers.close();
  }

  #launch(): void {
    const { candidates, ttlMs } = this.#plan;
    const args = [PROGRAM, this.#cluster.endpoints, ELECTION, `${candidates}`, `${ttlMs}`];
    const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#leftovers.addProcess(child.pid);
    child.once('exit', () => this.#leftovers.removeProcess(child.pid));
    createInterface({ input: child.stdout }).on('line', (line) => {
      const { led, rejected }: { led?: number; rejected?: number } = JSON.parse(line);
      if (led !== undefined) this.#leaders.push({ token: led, program: { child } });
      if (rejected !== undefined) this.#rejected.add(rejected);
    });
  }

  async #leaderAfter(token: number): Promise<Leader> {
    const newest = () => this.#leaders.findLast((leader) => leader.token > token);
    return await waitFor(`a leader after ${token}`, newest, WAIT_TIMEOUT_MS);
  }

  async #allStand(): Promise<void> {
    const count = this.#plan.programs * this.#plan.candidates;
    const db = await connect(this.#cluster.endpoints);
    try {
      const all = async () => (await db.count({ prefix: `~election/${ELECTION}#` })) === count || undefined;
      await waitFor(`${count} candidates`, all, WAIT_TIMEOUT_MS);
    } finally {
      await db.close();
    }
  }
}
