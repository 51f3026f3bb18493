/** Starts the nodes of a test cluster, finds their leader, and applies faults. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { inspect } from 'node:util';
import { resolveForMachine } from '../server/config/machine-memory.ts';
import { foundAndAwaitReady } from '../server/node/founding.ts';
import type { RunningNode } from '../server/node/node.ts';
import { systemClock } from '../transport/index.ts';
import { QuorateError } from '../wire/errors.ts';
import type { TestCluster, TestClusterOptions, TestNode } from './contract.ts';
import { Member } from './member.ts';
import { checkOptions, type CheckedOptions } from './options.ts';

const POLL_INTERVAL_MS = 5;
/** An election takes less than a second. The limit is far higher, because tests often run on overloaded machines. */
const ELECTION_LIMIT_MS = 30_000;

/**
 * Starts real nodes in this process, on free ports and with their data in a temporary folder. Resolves when all serve.
 * Rejects with CONFIG_INVALID for an unknown or invalid option. Close the cluster with `await using` or `close()`.
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const checked = checkOptions(options);
  const cluster = new LocalCluster(checked, await mkdtemp(path.join(tmpdir(), 'quorate-test-')));
  try {
    return await cluster.start();
  } catch (error) {
    // The error of the start says more than one of the close.
    await cluster.close().catch(() => {});
    throw error;
  }
}

class LocalCluster {
  readonly #options: CheckedOptions;
  readonly #folder: string;
  readonly #members: readonly Member[];
  readonly #nodes = new Map<Member, TestNode>();
  /** One side of the partition; empty if there is none. */
  #cutOff: readonly Member[] = [];
  /** Resolves when the latest call has ended. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | null = null;

  constructor(options: CheckedOptions, folder: string) {
    this.#options = options;
    this.#folder = folder;
    this.#members = Array.from({ length: options.nodes }, (_, index) => new Member(`n${index + 1}`));
  }

  async start(): Promise<TestCluster> {
    const members = this.#members;
    await settleAll(members.map(async (member) => this.#nodes.set(member, await member.openPorts())));
    const [founder] = await settleAll(members.map((member) => this.#startMember(member)));
    if (founder !== undefined) await foundAndAwaitReady(founder);
    await this.#leader();
    return {
      url: `quorate://${members.map(({ clientPort }) => clientPort.address).join(',')}`,
      nodes: members.map((member) => this.#nodeOf(member)),
      leader: () => this.#inTurn(async () => this.#nodeOf(await this.#leader())),
      killLeader: () => this.#inTurn(() => this.#killLeader()),
      kill: (node) => this.#inTurn(() => this.#memberOf(node).kill()),
      restart: (node) => this.#inTurn(() => this.#restart([this.#memberOf(node)])),
      partition: (nodes) => this.#inTurn(() => this.#partition(nodes)),
      heal: () => this.#inTurn(() => this.#heal()),
      close: () => this.close(),
      [Symbol.asyncDispose]: () => this.close(),
    };
  }

  /** Rejects if a node has failed by itself, so that a silent cluster does not hide the cause of a failed test. */
  close(): Promise<void> {
    this.#closing ??= this.#closeAfterCalls();
    return this.#closing;
  }

  async #closeAfterCalls(): Promise<void> {
    await this.#lastCall;
    try {
      await settleAll(this.#members.map((member) => member.close()));
    } finally {
      await rm(this.#folder, { recursive: true, force: true });
    }
    this.#throwIfFailed();
  }

  /** Runs a call after the earlier ones, so that a node is never started twice, or started during the close. */
  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(() => {
      this.#throwIfUnusable();
      return call();
    });
    this.#lastCall = result.catch(() => {});
    return result;
  }

  #throwIfUnusable(): void {
    if (this.#closing !== null) {
      const hint =
        'await every call before the cluster is closed; `await using` closes it at the end of its block';
      throw new QuorateError('CLOSED', 'the test cluster is closed', { details: { hint } });
    }
    this.#throwIfFailed();
  }

  #throwIfFailed(): void {
    for (const { id, failure } of this.#members) {
      if (failure !== null)
        throw new QuorateError(failure.code, `${id} has failed: ${failure.message}`, { cause: failure });
    }
  }

  async #startMember(member: Member): Promise<RunningNode> {
    const values = {
      ...this.#options.settings,
      id: member.id,
      data: path.join(this.#folder, member.id),
      cluster: 'test',
      peers: Object.fromEntries(this.#members.map(({ id, peerPort }) => [id, peerPort.address])),
      client: member.clientPort.address,
      drills: true,
    };
    return await member.start(
      resolveForMachine({ options: { name: 'the settings of startTestCluster', values } }),
    );
  }

  /** The running nodes on the side of the partition that can elect a leader; null if neither side can. */
  get #majority(): readonly Member[] | null {
    const sides = [this.#cutOff, this.#members.filter((member) => !this.#cutOff.includes(member))];
    const running = sides.map((side) => side.filter(({ isRunning }) => isRunning));
    return running.find(({ length }) => length > this.#members.length / 2) ?? null;
  }

  /** Waits until all nodes of the majority are ready and follow one of them. A leader that is cut off does not count. */
  async #leader(): Promise<Member> {
    const majority = this.#majority;
    if (majority === null) throw this.#noMajorityError();
    const deadline = systemClock.now() + ELECTION_LIMIT_MS;
    for (;;) {
      const leader = majority.find(({ id }) => majority.every(({ leaderId }) => leaderId === id));
      if (leader !== undefined) return leader;
      if (systemClock.now() >= deadline) {
        const message = `${idsOf(majority)} have not agreed on a leader within ${ELECTION_LIMIT_MS} ms`;
        const hint = "settings: { logLevel: 'info' } shows what the nodes do";
        throw new QuorateError('TIMEOUT', message, { details: { hint } });
      }
      await new Promise<void>((resolve) => {
        systemClock.schedule(POLL_INTERVAL_MS, resolve);
      });
      this.#throwIfUnusable();
    }
  }

  #noMajorityError(): QuorateError {
    const dead = this.#members.filter(({ isRunning }) => !isRunning);
    const cut = this.#cutOff.length === 0 ? '' : `; cut off: ${idsOf(this.#cutOff)}`;
    const message = `the test cluster has no majority that could elect a leader; killed: ${idsOf(dead)}${cut}`;
    return new QuorateError('NO_QUORUM', message, {
      details: { hint: 'call heal() or restart(node) first' },
    });
  }

  async #killLeader(): Promise<TestNode> {
    this.#requireSeveralNodes('killLeader');
    const leader = await this.#leader();
    await leader.kill();
    return this.#nodeOf(leader);
  }

  async #restart(members: readonly Member[]): Promise<void> {
    await settleAll(members.map((member) => member.kill().then(() => this.#startMember(member))));
    if (this.#majority !== null) await this.#leader();
  }

  async #partition(nodes: unknown): Promise<readonly TestNode[]> {
    this.#requireSeveralNodes('partition');
    const side =
      nodes === undefined
        ? [await this.#leader()]
        : [...new Set([nodes].flat().map((node) => this.#memberOf(node)))];
    if (side.length === 0 || side.length === this.#members.length) {
      const message = `a partition needs nodes on both sides, but it was given ${side.length === 0 ? 'none' : 'all'}`;
      const hint = "name one side: partition('n1'); heal() ends a partition";
      throw new QuorateError('INVALID_ARGUMENT', message, { details: { hint } });
    }
    this.#separate(side);
    return side.map((member) => this.#nodeOf(member));
  }

  async #heal(): Promise<void> {
    this.#separate([]);
    await this.#restart(this.#members.filter(({ isRunning }) => !isRunning));
  }

  #separate(side: readonly Member[]): void {
    this.#cutOff = side;
    for (const member of this.#members) {
      const across = this.#members.filter((other) => side.includes(other) !== side.includes(member));
      member.cutOff(across.map(({ id }) => id));
    }
  }

  #requireSeveralNodes(method: string): void {
    if (this.#members.length > 1) return;
    const hint = "use startTestCluster({ nodes: 3 }); kill('n1') and heal() make an outage of a single node";
    throw new QuorateError(
      'INVALID_ARGUMENT',
      `${method}() needs three nodes, and this test cluster has one`,
      {
        details: { hint },
      },
    );
  }

  #memberOf(node: unknown): Member {
    const member = this.#members.find((each) => each.id === node || this.#nodeOf(each) === node);
    if (member !== undefined) return member;
    const message = `${inspect(node, { depth: 0, breakLength: Infinity })} is not a node of this test cluster`;
    const hint = `pass one of cluster.nodes, the result of await cluster.leader(), or an id: ${idsOf(this.#members)}`;
    throw new QuorateError('INVALID_ARGUMENT', message, { details: { hint } });
  }

  #nodeOf(member: Member): TestNode {
    const node = this.#nodes.get(member);
    if (node === undefined) throw new Error(`the ports of ${member.id} are not open`);
    return node;
  }
}

/** Like `Promise.all`, but rejects only when all have settled, so that nothing is still starting during a cleanup. */
async function settleAll<T>(promises: readonly Promise<T>[]): Promise<readonly T[]> {
  await Promise.allSettled(promises);
  return await Promise.all(promises);
}

function idsOf(members: readonly Member[]): string {
  return members.map(({ id }) => id).join(', ');
}
