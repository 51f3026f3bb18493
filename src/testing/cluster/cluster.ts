/** Starts the nodes of a test cluster, finds their leader, and applies faults. */
import { inspect } from 'node:util';

import { systemClock } from '../../base/system-clock.ts';
import { pollUntil } from '../../base/wait.ts';
import { withCallerStack } from '../../client/arguments/caller-stack.ts';
import { checkArgumentCount, checkNoOptions, isIterationCall } from '../../input/extra-arguments.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import type { Backend, Member, NodeState, Reachability } from './backend.ts';
import type { TestCluster, TestNode } from './contract.ts';
import { settleAll } from './settle-all.ts';

/**
 * An election takes less than a second. The limit is far higher, because tests often run on overloaded
 * machines.
 */
const ELECTION_LIMIT_MS = 30_000;

export class Cluster<M extends Member> {
  readonly #backend: Backend<M>;
  readonly #members: readonly M[];
  readonly #nodes: ReadonlyMap<M, TestNode>;
  /** The isolated groups of the partition. The remaining nodes form one more group. */
  #groups: readonly (readonly M[])[] = [];
  #cutLinks: readonly { readonly from: string; readonly to: string }[] = [];
  /** Resolves when the latest call has finished. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | null = null;

  constructor(backend: Backend<M>) {
    this.#backend = backend;
    this.#members = backend.members;
    this.#nodes = new Map(backend.members.map((member) => [member, testNodeOf(member)]));
  }

  /** If this rejects, the caller must close the back end. */
  async start(): Promise<TestCluster> {
    const members = this.#members;
    await settleAll(members.map((member) => member.start()));
    await this.#poll('bootstrapped a cluster', async () => (await this.#backend.bootstrap()) || undefined);
    await this.#leader();
    return {
      url: `quorate://${members.map(({ clientAddress }) => clientAddress).join(',')}`,
      nodes: members.map((member) => this.#nodeOf(member)),
      leader: this.#clusterMethod(() => this.#inTurn(async () => this.#nodeOf(await this.#leader()))),
      killLeader: this.#clusterMethod(() => this.#inTurn(() => this.#killLeader())),
      kill: this.nodeMethod((node) => this.memberOf(node).kill()),
      restart: this.nodeMethod((node) => this.#restart([this.memberOf(node)])),
      partition: (...args: unknown[]) =>
        this.#inTurn(() => this.#partition(isIterationCall(args) ? [args[0]] : args)),
      heal: this.#clusterMethod(() => this.#inTurn(() => this.#heal())),
      close: this.#clusterMethod(() => this.close()),
      [Symbol.asyncDispose]: () => this.close(),
    };
  }

  /** Returns a public method that runs `call` in turn, and rejects more arguments than `call` declares. */
  nodeMethod(call: (...nodes: unknown[]) => Promise<void>): typeof call {
    return async (...args) => {
      checkArgumentCount(args, call.length);
      await this.#inTurn(() => call(...args));
    };
  }

  /**
   * Returns a public method that rejects nodes and options. It declares no parameter, since test runners
   * inspect those.
   */
  #clusterMethod<T>(call: () => Promise<T>): typeof call {
    const nodes = new Set<unknown>([...this.#nodes.values()].flatMap((node) => [node, node.id]));
    return async function () {
      checkNoOptions(arguments[0]);
      if ([arguments[0]].flat().some((node) => nodes.has(node))) {
        throw invalidArgumentError('this method applies to the whole cluster, and does not accept a node');
      }
      return await call();
    };
  }

  /**
   * Rejects if a node has failed by itself, so that a silent cluster does not hide the cause of a failed
   * test.
   */
  close(): Promise<void> {
    this.#closing ??= this.#closeAfterCalls();
    return this.#closing;
  }

  async #closeAfterCalls(): Promise<void> {
    await this.#lastCall;
    await this.#backend.close();
    this.#throwIfFailed();
  }

  /**
   * Runs a call after the earlier ones, so that a node is never started twice, or started during the close.
   */
  #inTurn<T>(call: () => Promise<T>): Promise<T> {
    const result = this.#lastCall.then(() => {
      this.#throwIfUnusable();
      return call();
    });
    this.#lastCall = result.catch(() => {});
    return withCallerStack('TestCluster', result);
  }

  #throwIfUnusable(): void {
    if (this.#closing !== null) {
      const hint =
        'await every call before the cluster is closed; `await using` closes it at the end of its block';
      throw errorWithHint('CLOSED', 'the test cluster is closed', hint);
    }
    this.#throwIfFailed();
  }

  #throwIfFailed(): void {
    for (const { id, failure } of this.#members) {
      if (failure !== null) {
        throw new QuorateError(failure.code, `${id} has failed: ${failure.message}`, { cause: failure });
      }
    }
  }

  readonly #hears: Reachability = (to, from) => {
    const groupOf = (node: string): number =>
      this.#groups.findIndex((it) => it.some(({ id }) => id === node));
    return groupOf(to) === groupOf(from) && !this.#cutLinks.some((cut) => cut.from === from && cut.to === to);
  };

  /**
   * The nodes that can lead. Each is connected in both directions with a majority of running nodes, itself
   * included.
   */
  get #candidates(): readonly { readonly candidate: M; readonly majority: readonly M[] }[] {
    const running = this.#inState('running');
    return running
      .map((candidate) => ({
        candidate,
        majority: running.filter(({ id }) => this.#hears(id, candidate.id) && this.#hears(candidate.id, id)),
      }))
      .filter(({ majority }) => majority.length > this.#members.length / 2);
  }

  #inState(state: NodeState): readonly M[] {
    return this.#members.filter((member) => member.state === state);
  }

  /**
   * Waits until all nodes of a majority are ready and follow one of them. An isolated leader does not count.
   */
  async #leader(): Promise<M> {
    this.#throwIfFailed();
    const candidates = this.#candidates;
    if (candidates.length === 0) throw this.#noMajorityError();
    return await this.#poll('agreed on a leader', async () => {
      const asked = this.#inState('running').map(
        async (member) => [member, await member.leaderId()] as const,
      );
      const leaderIds = new Map(await Promise.all(asked));
      return candidates.find(({ candidate, majority }) =>
        majority.every((member) => leaderIds.get(member) === candidate.id),
      )?.candidate;
    });
  }

  /** Repeats `probe` until it returns a value. `goal` completes the sentence "the nodes have not". */
  async #poll<T>(goal: string, probe: () => Promise<T | undefined>): Promise<T> {
    const timing = { intervalMs: this.#backend.pollIntervalMs, timeoutMs: ELECTION_LIMIT_MS };
    const probeIfUsable = (): ReturnType<typeof probe> => {
      this.#throwIfUnusable();
      return probe();
    };
    const found = await pollUntil(systemClock, timing, probeIfUsable, (result) => result !== undefined);
    if (found !== undefined) return found;
    const message = `${idsOf(this.#inState('running'))} have not ${goal} within ${ELECTION_LIMIT_MS} ms`;
    const hint = "settings: { logLevel: 'info' } enables node logs";
    throw errorWithHint('TIMEOUT', message, hint);
  }

  #noMajorityError(): QuorateError {
    const faults = Object.entries({
      killed: idsOf(this.#inState('down')),
      paused: idsOf(this.#inState('paused')),
      isolated: this.#groups.map(idsOf).join(' | '),
      'blocked links': this.#cutLinks.map(({ from, to }) => `${from} to ${to}`).join(', '),
    }).flatMap(([fault, ids]) => (ids === '' ? [] : [`${fault}: ${ids}`]));
    const message = `the test cluster has no quorum to elect a leader; ${faults.join('; ')}`;
    return errorWithHint('NO_QUORUM', message, 'call heal() or restart(node) first');
  }

  async #killLeader(): Promise<TestNode> {
    this.#requireSeveralNodes('killLeader');
    const leader = await this.#leader();
    await leader.kill();
    return this.#nodeOf(leader);
  }

  async #restart(members: readonly M[]): Promise<void> {
    await settleAll(members.map((member) => member.kill().then(() => member.start())));
    if (this.#candidates.length > 0) await this.#leader();
  }

  async #partition(given: readonly unknown[]): Promise<readonly TestNode[]> {
    this.#requireSeveralNodes('partition');
    const isDefault = given.length <= 1 && given[0] === undefined;
    const groups = isDefault ? [[await this.#leader()]] : given.map((nodes) => this.membersOf(nodes));
    const isolated = groups.flat();
    const repeated = isolated.find((member, index) => isolated.indexOf(member) !== index);
    if (repeated !== undefined) throw invalidArgumentError(`${repeated.id} is in more than one group`);
    if (groups.some(({ length }) => length === 0 || length === this.#members.length)) {
      const message = 'a group of a partition cannot be empty or contain all nodes';
      const hint = "specify one side: partition('n1'); heal() removes the partition";
      throw invalidArgumentError(message, hint);
    }
    this.#groups = groups;
    await this.#backend.setLinks(this.#hears);
    return isolated.map((member) => this.#nodeOf(member));
  }

  /** Only for a back end that can block one direction of a link. */
  async cutLink(from: M, to: M): Promise<void> {
    if (from === to) {
      const hint = "specify the sender and the receiver: cutLink('n1', 'n2')";
      throw invalidArgumentError(`sender and receiver must differ, but both are ${from.id}`, hint);
    }
    this.#cutLinks = [...this.#cutLinks, { from: from.id, to: to.id }];
    await this.#backend.setLinks(this.#hears);
  }

  async #heal(): Promise<void> {
    this.#groups = [];
    this.#cutLinks = [];
    await this.#backend.setLinks(this.#hears);
    await this.#backend.heal?.();
    await this.#restart(this.#inState('down'));
  }

  #requireSeveralNodes(method: string): void {
    if (this.#members.length > 1) return;
    const hint = "use startTestCluster({ nodes: 3 }); kill('n1') and heal() simulate a single-node outage";
    throw invalidArgumentError(`${method}() requires three nodes, but this test cluster has one`, hint);
  }

  /** Takes one node or a list of nodes. */
  membersOf(nodes: unknown): readonly M[] {
    return [...new Set([nodes].flat().map((node) => this.memberOf(node)))];
  }

  memberOf(node: unknown): M {
    const member = this.#members.find((each) => each.id === node || this.#nodeOf(each) === node);
    if (member !== undefined) return member;
    const message = `${inspect(node, { depth: 0, breakLength: Infinity })} is not a node of this test cluster`;
    const hint = `pass one of cluster.nodes, the result of await cluster.leader(), or an ID: ${idsOf(this.#members)}`;
    throw invalidArgumentError(message, hint);
  }

  #nodeOf(member: M): TestNode {
    const node = this.#nodes.get(member);
    if (node === undefined) throw new Error(`${member.id} is not a member`);
    return node;
  }
}

function testNodeOf(member: Member): TestNode {
  return {
    id: member.id,
    url: `quorate://${member.clientAddress}`,
    consoleUrl: `http://${member.clientAddress}/`,
    get isRunning() {
      return member.state !== 'down';
    },
  };
}

function idsOf(members: readonly Member[]): string {
  return members.map(({ id }) => id).join(', ');
}
