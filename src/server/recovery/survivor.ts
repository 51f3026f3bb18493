/**
 * A node's side of `quorate recover`. Every change is durable before the node reports it:
 *
 *   running ── retire ──► retired ── choose ──► initial member chosen ── bootstrap ──► recovered
 *
 * Before `retire` and `bootstrap` the node asks its peers, and rejects if they show a working majority.
 *
 * The other survivors need no further step. Like every old node, they learn of the recovered cluster from the
 * response to a join request (member-search.ts), and move their data to `lost/`. Unlike the others, they are
 * invited.
 */

import type { NodeStatus } from '../../admin/status.ts';
import type { LogSummary, PeerFindings, SurvivorReport, SurvivorState } from '../../admin/survivor-report.ts';
import type { Millis } from '../../base/clock.ts';
import { shellQuote } from '../../base/printable.ts';
import type { Membership, MembershipAt } from '../../raft/contract/membership.ts';
import type { LogIndex, LogPosition } from '../../raft/contract/types.ts';
import {
  type IdentityRecord,
  isDataLoss,
  type RetainedDirectory,
  type SurvivorRecord,
} from '../../storage/index.ts';
import { QuorateError } from '../../wire/errors.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import { asMemberId, memberId, nodeNameOf } from '../../wire/names/member-id.ts';
import { clusterIdOf, genesisMembership, latestGenesisOf } from '../cluster/members/genesis-members.ts';
import { localPeerAddress } from '../cluster/members/link-options.ts';
import { nodeNamesOf } from '../cluster/members/membership-plans.ts';
import { isAddress } from '../cluster/members/peer-address.ts';
import { type PeerPoll, recoveryBlocker } from '../cluster/members/peer-statuses.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ActiveRuntime, CurrentRuntime } from '../contract/active-runtime.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeDirectory, NodeHost } from '../host/node-host.ts';
import { bootstrapRecoveredCluster } from './bootstrap-recovered-cluster.ts';
import { type BootstrapStep, type RecoveryRequest, recoveryNotNeededError } from './steps.ts';

export interface SurvivorDeps {
  settings(): NodeSettings;
  readonly host: NodeHost;
  readonly log: Logger;
  /** Returns null while the node starts, stops or restarts. */
  directory(): NodeDirectory | null;
  readonly current: CurrentRuntime;
  status(): NodeStatus;
  /** Asks the node's peers now. Resolves with null if the node restarts or stops meanwhile. */
  poll(): Promise<PeerPoll | null>;
  /**
   * Halts the node immediately, runs `work`, and starts the node again from its directory. It fails if `work`
   * rejects.
   */
  restart(work: () => Promise<void>): Promise<void>;
}

type LogShape = Pick<LogSummary, 'last' | 'committedIndex' | 'voterLists' | 'names'>;

export class Survivor {
  readonly #node: SurvivorDeps;
  readonly #stopping = new AbortController();
  /** The log of a retired node as it is on disk, or why it cannot be opened. */
  #retiredLog: LogShape | string = 'its log has not been read';
  /** The monotonic time at which the node retired, or at which this process started if that is later. */
  #retiredSince: Millis;

  constructor(node: SurvivorDeps) {
    this.#node = node;
    this.#retiredSince = node.host.clock.now();
  }

  /** Continues after the start of a retired node. */
  async resume(directory: NodeDirectory): Promise<void> {
    const { retired, genesis } = directory.identity;
    if (retired?.kind === 'superseded') {
      await directory.yieldToRecoveredCluster(retired.recoveredCluster, retired.roster);
    } else if (genesis !== null) {
      await this.#readRetiredLog(directory, genesis);
    }
  }

  close(): void {
    this.#stopping.abort(new QuorateError('SHUTTING_DOWN', 'the node is stopping'));
  }

  /**
   * Rejects with CONFLICT or UNAVAILABLE if the step does not fit the node's state, with RECOVERY_REJECTED if
   * the cluster works, or as `bootstrapRecoveredCluster` does.
   */
  async handle(request: RecoveryRequest): Promise<SurvivorReport> {
    const { clock } = this.#node.host;
    const offsetMs = request.timeOfDayMs - clock.now();
    const timeOfDayMs = (): number => offsetMs + clock.now();
    const asksPeers = request.step === 'survey' ? request.asksPeers === true : request.step !== 'choose';
    const poll = asksPeers && this.#node.directory() !== null ? await this.#node.poll() : null;
    if (request.step !== 'survey') await this.#take(request, poll, timeOfDayMs);
    return this.#report(poll, timeOfDayMs());
  }

  async #take(
    request: Exclude<RecoveryRequest, { step: 'survey' }>,
    poll: PeerPoll | null,
    timeOfDayMs: () => number,
  ): Promise<void> {
    const { id } = this.#node.settings();
    const directory = this.#node.directory();
    if (directory === null) throw new QuorateError('UNAVAILABLE', `${id} is restarting`);
    const { genesis, retired, incarnation } = directory.identity;
    if (genesis?.clusterId !== request.clusterId) {
      throw new QuorateError('CONFLICT', `${id} does not belong to cluster ${request.clusterId}`);
    }
    if (request.step !== 'choose') requireNoBlocker(id, poll);
    if (request.step === 'retire') {
      if (retired === null) await this.#retire(directory, genesis, request.clients, timeOfDayMs());
      return;
    }
    if (retired?.kind !== 'survivor') throw new QuorateError('CONFLICT', `${id} is not retired`);
    const chosen = retired.initialMember?.id ?? null;
    if (chosen !== (request.step === 'choose' ? request.replaces : memberId(id, incarnation))) {
      throw new QuorateError('CONFLICT', `${id} has recorded a different initial member`);
    }
    if (request.step === 'bootstrap') return await this.#bootstrap(directory, genesis, request, timeOfDayMs);
    const initialMember = {
      id: asMemberId(request.initialMember.id),
      address: request.initialMember.address,
    };
    await this.#node.restart(() => directory.retire({ ...retired, initialMember }));
  }

  async #retire(
    directory: NodeDirectory,
    genesis: Genesis,
    clients: readonly string[],
    timeOfDayMs: number,
  ): Promise<void> {
    const state = this.#stateOf(directory.identity, timeOfDayMs);
    if (state.kind !== 'running' || state.leader !== null) {
      throw new QuorateError('CONFLICT', `${this.#node.settings().id} has a leader, or its log is not open`);
    }
    const { completeUntilMs, leaderLostAtMs, outageMs } = state.log;
    const record: SurvivorRecord = {
      kind: 'survivor',
      clients,
      initialMember: null,
      completeUntilMs,
      leaderLostAtMs,
      ...(outageMs === null ? {} : { outageMs }),
    };
    this.#retiredSince = this.#node.host.clock.now();
    await this.#node.restart(async () => {
      await directory.retire(record);
      await this.#readRetiredLog(directory, genesis);
    });
  }

  async #readRetiredLog(directory: NodeDirectory, genesis: Genesis): Promise<void> {
    try {
      const log = await directory.openLog(genesisMembership(genesis).membership);
      await log.close();
      const { last, commitHint, memberships } = log.recovered;
      const membershipAt = (index: LogIndex): MembershipAt =>
        memberships.findLast((each) => each.index <= index) ?? genesisMembership(genesis);
      this.#retiredLog = shapeOf(last, commitHint, membershipAt);
    } catch (error) {
      if (!isDataLoss(error)) throw error;
      this.#retiredLog = error.message;
    }
  }

  async #bootstrap(
    directory: NodeDirectory,
    originalCluster: Genesis,
    step: BootstrapStep,
    timeOfDayMs: () => number,
  ): Promise<void> {
    const { host, log } = this.#node;
    const settings = this.#node.settings();
    const interrupt = this.#stopping.signal;
    let rejection: unknown = null;
    await this.#node.restart(async () => {
      try {
        await bootstrapRecoveredCluster({
          settings,
          host,
          log,
          directory,
          originalCluster,
          step,
          timeOfDayMs,
          interrupt,
        });
      } catch (error) {
        if (!QuorateError.is(error) || error.code === 'IO_FAILED') throw error;
        rejection = error;
        // With this mark the next attempt chooses another survivor.
        if (isDataLoss(error)) await directory.markSnapshotsUntrusted(error.message);
        for (const id of directory.snapshots.unfinished) await directory.snapshots.discard(id);
      }
    });
    if (rejection !== null) throw rejection;
  }

  #report(poll: PeerPoll | null, timeOfDayMs: number): SurvivorReport {
    const settings = this.#node.settings();
    const { members, incarnation, waitingFor } = this.#node.status();
    const identity = this.#node.directory()?.identity ?? null;
    const survivors = identity?.retired?.kind === 'survivor' ? identity.retired.clients : [];
    const lastClients = [
      ...members.map(({ id, client, lastClient }) => ({ id, address: lastClient ?? client })),
      ...(poll?.heard ?? []).map(({ member, client }) => ({ id: nodeNameOf(member), address: client })),
    ];
    return {
      id: settings.id,
      member: `${settings.id}#${incarnation}`,
      zone: settings.zone,
      peer: localPeerAddress(settings),
      clients: survivors,
      members: members.map(({ id }) => id),
      lastClients: lastClients.filter(({ id, address }) => id !== settings.id && isAddress(address)),
      peers: poll === null ? null : findingsOf(poll),
      clusterId: identity === null ? null : clusterIdOf(identity),
      recoveryOrigin: (identity === null ? null : latestGenesisOf(identity))?.recoveryOrigin ?? null,
      state: identity === null ? { kind: 'busy', reason: waitingFor } : this.#stateOf(identity, timeOfDayMs),
    };
  }

  #stateOf({ genesis, retired, forked, distrusted }: IdentityRecord, timeOfDayMs: number): SurvivorState {
    if (genesis === null) return { kind: 'empty' };
    const isTrusted = distrusted === null;
    if (retired?.kind === 'survivor') {
      if (typeof this.#retiredLog === 'string') return { kind: 'unusable', reason: this.#retiredLog };
      const { completeUntilMs, leaderLostAtMs, initialMember } = retired;
      const retiredMs = Math.floor(this.#node.host.clock.now() - this.#retiredSince);
      const outageMs = retired.outageMs === undefined ? null : retired.outageMs + retiredMs;
      const log = { ...this.#retiredLog, revision: 0, isTrusted, completeUntilMs, leaderLostAtMs, outageMs };
      return { kind: 'retired', log, initialMember: initialMember?.id ?? null };
    }
    if (forked !== null) {
      return { kind: 'unusable', reason: `its history has forked at index ${forked.index}` };
    }
    const runtime = this.#node.current.running;
    if (runtime === null) return { kind: 'busy', reason: this.#node.status().waitingFor };
    return this.#runningState(runtime, { isTrusted }, timeOfDayMs);
  }

  #runningState(
    { raft, loop: { view } }: ActiveRuntime,
    { isTrusted }: Pick<LogSummary, 'isTrusted'>,
    timeOfDayMs: number,
  ): SurvivorState {
    const { last, commitIndex, membership, membershipIndex } = raft.status();
    const { revision, stalenessMs, leaderChanges } = this.#node.status();
    const leaderlessMs = view.leaderlessMs(this.#node.host.clock.now());
    const log = {
      ...shapeOf(last, commitIndex, (index) => raft.membershipAt(index)),
      revision,
      isTrusted,
      completeUntilMs: stalenessMs === null ? null : timeOfDayMs - stalenessMs,
      leaderLostAtMs: leaderChanges.length === 0 ? null : timeOfDayMs - leaderlessMs,
      outageMs: leaderChanges.length === 0 ? null : Math.floor(leaderlessMs),
    };
    const leader = view.hasReachableLeader && view.leader !== null ? nodeNameOf(view.leader) : null;
    return {
      kind: 'running',
      log,
      leader,
      isSettled: commitIndex >= membershipIndex && isSettled(membership),
    };
  }
}

function requireNoBlocker(id: string, poll: PeerPoll | null): void {
  if (poll === null) throw new QuorateError('UNAVAILABLE', `${id} restarted while polling its peers`);
  const blocker = recoveryBlocker(poll);
  if (blocker !== null) throw recoveryNotNeededError(blocker);
}

function findingsOf(poll: PeerPoll): PeerFindings {
  const running = [...poll.heard.map(({ member }) => nodeNameOf(member)), ...poll.busy];
  return { running, blocker: recoveryBlocker(poll) };
}

function describeNextSteps(nodeId: string, retired: NonNullable<IdentityRecord['retired']>): string {
  const initialMember =
    retired.kind === 'survivor' && retired.initialMember !== null
      ? nodeNameOf(retired.initialMember.id)
      : nodeId;
  const condition =
    initialMember === nodeId
      ? ''
      : `, after ${initialMember} responds or is removed with quorate member remove ${initialMember} (it may have bootstrapped a recovered cluster)`;
  return `If that command was interrupted, rerun it. If the cluster becomes available again, ${nodeId} rejoins automatically${condition}`;
}

/**
 * Returns why a node with this identity is retired and what the operator can do, or null if it is not
 * retired.
 */
export function describeRetirement(
  { nodeId, retired, replaces }: IdentityRecord,
  retainedDirectories: readonly RetainedDirectory[],
): string | null {
  if (retired !== null) return `quorate recover has retired ${nodeId}. ${describeNextSteps(nodeId, retired)}`;
  const recoveryOrigin = replaces?.recoveredCluster?.recoveryOrigin;
  if (replaces === null || recoveryOrigin === undefined) return null;
  const kept = retainedDirectories.map(
    ({ path, fromIndex }) =>
      `${nodeId} has saved writes that may be missing from the recovered cluster${fromIndex === null ? '' : `, starting at index ${fromIndex}`}: ` +
      `run quorate export lost.jsonl --lost ${shellQuote(path)} to save them`,
  );
  const next = recoveryOrigin.survivors.includes(nodeId)
    ? `${nodeId} is requesting to join the recovered cluster`
    : `To re-add ${nodeId}, run quorate member add ${nodeId}`;
  return [replaces.reason, ...kept, next].join('. ');
}

function shapeOf(
  last: LogPosition,
  committedIndex: LogIndex,
  at: (index: LogIndex) => MembershipAt,
): LogShape {
  let each = at(last.index);
  const names = [...nodeNamesOf(each.membership)];
  const memberships = [each.membership];
  while (each.index > committedIndex) {
    each = at(each.index - 1);
    memberships.unshift(each.membership);
  }
  const voterLists = memberships.map(({ voters, outgoing }) =>
    outgoing.length === 0 ? [voters] : [voters, outgoing],
  );
  return { last, committedIndex, voterLists, names };
}

function isSettled({ voters, outgoing, learners, invited = [], placement }: Membership): boolean {
  const wanted =
    placement?.voters.reduce((sum, { count }) => sum + count, 0) ?? voters.length + learners.length;
  return outgoing.length === 0 && invited.length === 0 && voters.length === wanted;
}
