/** Starts the nodes of a test cluster, finds their leader, and applies faults. */
import { inspect } from 'node:util';

import { systemClock } from '../../base/system-clock.ts';
import { pollUntil } from '../../base/wait.ts';
import { withCallerStack } from '../../client/arguments/caller-stack.ts';
import { checkArgumentCount, checkNoOptions, isIterationCall } from '../../input/extra-arguments.ts';
import { errorWithHint, invalidArgumentError, QuorateError } from '../../wire/errors.ts';
import { NO_DISCOVERY } from '../../wire/names/endpoints.ts';
import type { Backend, Host, Link, Member, NodeState, Reachability } from './backend.ts';
import { Chaos } from './chaos.ts';
import type { TestCluster, TestLink, TestNode } from './contract.ts';
import { checkDuration } from './options.ts';
import { settleAll } from './settle-all.ts';

/**
 * An election takes less than a second. The limit is far higher, because tests often run on overloaded
 * machines.
 */
const ELECTION_LIMIT_MS = 30_000;

/** Its `partition` checks each argument itself, so it has the signatures of both kinds of cluster. */
type PublicCluster = TestCluster & { partition(...groups: unknown[]): Promise<readonly TestNode[]> };

export class Cluster<M extends Member> {
  readonly #backend: Backend<M>;
  readonly #members: readonly M[];
  readonly #nodes: ReadonlyMap<M, TestNode>;
  /** The isolated groups of the partition. The remaining nodes form one more group. */
  #groups: readonly (readonly Host[])[] = [];
  #cutLinks: readonly { readonly from: string; readonly to: string }[] = [];
  /** The open links, each with its public form. */
  readonly #links = new Map<Link, TestLink>();
  /** Resolves when the latest call has finished. */
  #lastCall: Promise<unknown> = Promise.resolve();
  #closing: Promise<void> | null = null;
  /** Stops the timer of `chaos`, which would keep the process running. */
  readonly #closed = new AbortController();

  constructor(backend: Backend<M>) {
    this.#backend = backend;
    this.#members = backend.members;
    this.#nodes = new Map(backend.members.map((member) => [member, testNodeOf(member)]));
  }

  /**
   * Returns the public cluster, with the members in `own` that only this kind has. If this rejects, the caller
   * must close the back end.
   */
  async start<Own extends object>(own: Own): Promise<PublicCluster & Own> {
    const members = this.#members;
    await settleAll(members.map((member) => member.start()));
    await this.#poll('bootstrapped a cluster', async () => (await this.#backend.bootstrap()) || undefined);
    await this.#leader();
    const cluster: PublicCluster & Own = {
      ...own,
      url: `quorate://${members.map(({ clientAddress }) => clientAddress).join(',')}`,
      nodes: members.map((member) => this.#nodeOf(member)),
      leader: this.#clusterMethod(() => this.#inTurn(async () => this.#nodeOf(await this.#leader()))),
      killLeader: this.#clusterMethod(() => this.#inTurn(() => this.#killLeader())),
      kill: this.method((node) => this.memberOf(node).kill()),
      restart: this.method((node) => this.#restart([this.memberOf(node)])),
      partition: (...args: unknown[]) =>
        this.#inTurn(() => this.#partition(isIterationCall(args) ? [args[0]] : args)),
      cutLink: this.method((from, to) => this.#cutLink(this.memberOf(from), this.memberOf(to))),
      isolateClients: this.method((nodes) =>
        this.#backend.isolateClients(nodes === undefined ? members : this.#membersOf(nodes)),
      ),
      link: this.#clusterMethod(() => this.#inTurn(() => this.#openLink())),
      chaos: (...args: unknown[]) => chaos.run(args),
      heal: this.#clusterMethod(() => this.#inTurn(() => this.#heal())),
      close: this.#clusterMethod(() => this.close()),
      [Symbol.asyncDispose]: () => this.close(),
    };
    const chaos = new Chaos(cluster, () => [...this.#links.values()], this.#closed.signal);
    return cluster;
  }

  async #openLink(): Promise<TestLink> {
    const link = await this.#backend.openLink();
    const withOpenLink = (call: () => void): void => {
      if (!this.#links.has(link)) throw new QuorateError('CLOSED', 'the link is closed');
      call();
    };
    const close = async (): Promise<void> => {
      if (this.#links.delete(link)) await link.close();
    };
    const testLink: TestLink = {
      url: `quorate://${link.addresses.join(',')}${NO_DISCOVERY}`,
      addresses: link.addresses,
      cut: this.method(() => withOpenLink(() => link.cut())),
      delay: this.method((ms) => withOpenLink(() => link.delay(checkDuration('the delay', ms)))),
      dropResponses: this.method(() => withOpenLink(() => link.dropResponses())),
      heal: this.#clusterMethod(() => this.#inTurn(() => withOpenLink(() => link.heal()))),
      close: this.#clusterMethod(close),
      [Symbol.asyncDispose]: close,
    };
    this.#links.set(link, testLink);
    return testLink;
  }

  /** Returns a public method that runs `call` in turn, and rejects more arguments than `call` declares. */
  method(call: (...args: unknown[]) => Promise<void> | void): (...args: unknown[]) => Promise<void> {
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
        throw invalidArgumentError('this method applies to all nodes, and does not accept one');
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
    this.#closed.abort();
    return this.#closing;
  }

  async #closeAfterCalls(): Promise<void> {
    await this.#lastCall;
    await settleAll([...[...this.#links.values()].map((link) => link.close()), this.#backend.close()]);
    this.#throwIfFailed();
  }

  /**
   * Runs a call after the earlier ones, so that a node is never started twice, or started during the close.
   */
  #inTurn<T>(call: () => Promise<T> | T): Promise<T> {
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

  /**
   * Waits until `isDone` holds for the leader, whichever node that is by then. `majority` is the leader and the
   * nodes that are connected to it. Call it only from a `method`.
   */
  async waitForLeader(goal: string, isDone: (leader: M, majority: readonly M[]) => boolean): Promise<void> {
    await this.#poll(goal, async () => {
      const leader = await this.#leader();
      const { majority = [] } = this.#candidates.find(({ candidate }) => candidate === leader) ?? {};
      return isDone(leader, majority) || undefined;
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
    const groups: readonly (readonly Host[])[] = isDefault
      ? [[await this.#leader()]]
      : await settleAll(given.map((it) => this.#groupOf(it)));
    const isolated = groups.flat().map(({ id }) => id);
    const repeated = isolated.find((id, index) => isolated.indexOf(id) !== index);
    if (repeated !== undefined) throw invalidArgumentError(`${repeated} is in more than one group`);
    if (groups.some((group) => group.length === 0 || this.#members.every((it) => group.includes(it)))) {
      const message = 'a group of a partition cannot be empty or contain all nodes';
      const hint = "specify one side: partition('n1'); heal() removes the partition";
      throw invalidArgumentError(message, hint);
    }
    this.#groups = groups;
    await this.#backend.setLinks(this.#hears, this.#groups.flat());
    return isolated.flatMap((id) => [...this.#nodes.values()].filter((node) => node.id === id));
  }

  /** Takes a node, a container of the application, or a list of them. */
  async #groupOf(given: unknown): Promise<readonly Host[]> {
    const find = async (each: unknown): Promise<Host> =>
      (await this.#backend.findContainer?.(each)) ?? this.memberOf(each);
    const hosts = await settleAll([given].flat().map(find));
    return [...new Map(hosts.map((host) => [host.id, host])).values()];
  }

  async #cutLink(from: M, to: M): Promise<void> {
    if (from === to) {
      const hint = "specify the sender and the receiver: cutLink('n1', 'n2')";
      throw invalidArgumentError(`sender and receiver must differ, but both are ${from.id}`, hint);
    }
    this.#cutLinks = [...this.#cutLinks, { from: from.id, to: to.id }];
    await this.#backend.setLinks(this.#hears, this.#groups.flat());
  }

  async #heal(): Promise<void> {
    this.#groups = [];
    this.#cutLinks = [];
    await this.#backend.setLinks(this.#hears, this.#groups.flat());
    await this.#backend.heal();
    for (const link of this.#links.keys()) link.heal();
    await this.#restart(this.#inState('down'));
  }

  #requireSeveralNodes(method: string): void {
    if (this.#members.length > 1) return;
    const hint = "use startTestCluster({ nodes: 3 }); kill('n1') and heal() simulate a single-node outage";
    throw invalidArgumentError(`${method}() requires three nodes, but this test cluster has one`, hint);
  }

  /** Takes one node or a list of nodes. */
  #membersOf(nodes: unknown): readonly M[] {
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

function idsOf(members: readonly Host[]): string {
  return members.map(({ id }) => id).join(', ');
}
