/**
 * Asks other nodes for their peer status, without a link:
 *
 *   a survivor                 asks its peers before each step of a recovery that cannot be undone
 *   a retired node             keeps asking them, and returns as a new member if its cluster serves without it
 *   a member of a recovered cluster    keeps asking the members of the original clusters. If one runs in another cluster of the same
 *                              origin, both raise an alarm. Neither stops, because each has writes that the other lacks
 */
import type { Cancel, Clock, Millis } from '../../../base/clock.ts';
import type { IdentityRecord } from '../../../storage/index.ts';
import type { PeerEndpoint, PeerStatusOutcome } from '../../../transport/index.ts';
import type { LogTail, NamedAddress, PeerStatus } from '../../../wire/messages/peer-protocol.ts';
import { formatEndpoint } from '../../../wire/names/endpoints.ts';
import { nodeNameOf } from '../../../wire/names/member-id.ts';
import { MAX_MEMBERS } from '../../config/setting-kinds.ts';
import type { Fork } from '../divergence/fork-detector.ts';
import { findLeaderStatus, mayRejoin, type PeerPoll, splitBrainKindOf } from './peer-statuses.ts';

/** The pause between two periodic rounds. */
const PAUSE_MS: Millis = 2_000;
/** How long an alarm lasts after the last contact with the other cluster. */
const ALARM_MS: Millis = 10_000;
/**
 * How long a replaced cluster may serve without an alarm. It usually meets its recovered cluster and stops
 * within 2 s.
 */
const OUTLIVED_MS: Millis = 5_000;

export interface PeerPollerOptions {
  readonly clock: Clock;
  readonly identity: IdentityRecord;
  readonly own: () => PeerStatus;
  readonly exchange: (
    peer: PeerEndpoint,
    own: PeerStatus,
    done: (outcome: PeerStatusOutcome) => void,
  ) => Cancel;
  /** Returns the addresses of all other known nodes. */
  readonly others: () => readonly PeerEndpoint[];
  /** Returns the addresses at which a node of another cluster of the same origin may run. */
  readonly formerPeers: () => readonly PeerEndpoint[];
  /** Called once for each new alarm. */
  readonly alarm: (fork: Fork) => void;
  /** Called when this retired node must join its old cluster as a new member. */
  readonly returns: (reason: string, leaderLog: LogTail | null) => void;
}

interface ConflictingPeer {
  /** The times of the first and the latest contact. */
  readonly since: Millis;
  readonly lastContactAt: Millis;
  /** Null until the alarm is raised. */
  readonly fork: Fork | null;
}

export class PeerPoller {
  readonly #options: PeerPollerOptions;
  readonly #conflicts = new Map<string, ConflictingPeer>();
  /** The function that aborts each open round. */
  readonly #rounds = new Set<Cancel>();
  #cancelPause: Cancel | null = null;
  #couldReturn = false;
  #lastHeard: readonly PeerStatus[] = [];

  constructor(options: PeerPollerOptions) {
    this.#options = options;
  }

  /** One alarm for each node that runs in another cluster of the same origin. */
  get alarms(): readonly Fork[] {
    this.#dropStaleConflicts();
    return [...this.#conflicts.values()].flatMap(({ fork }) => fork ?? []);
  }

  /**
   * The old nodes that have not joined again, and keep writes that may be lost, with their client addresses.
   */
  get oldNodesWithLostWrites(): readonly NamedAddress[] {
    return this.#lastHeard
      .filter(({ keepsLostWrites, lineage }) => keepsLostWrites && lineage.length === 0)
      .map(({ member, client }) => ({ id: nodeNameOf(member), address: client }));
  }

  start(): void {
    const { retired, genesis } = this.#options.identity;
    if (retired !== null || genesis?.recoveryOrigin !== undefined) this.#scheduleRound();
  }

  stop(): void {
    this.#cancelPause?.();
    for (const abort of this.#rounds) abort();
  }

  /** Asks all other nodes now. Resolves with null if `stop` is called meanwhile. */
  poll(): Promise<PeerPoll | null> {
    return new Promise((resolve) => this.#ask(this.#options.others(), resolve));
  }

  respond(other: PeerStatus): PeerStatus {
    this.#compareWith(other);
    return this.#options.own();
  }

  #scheduleRound(): void {
    const { clock, identity, others, formerPeers } = this.#options;
    this.#cancelPause = clock.schedule(PAUSE_MS, () =>
      this.#ask(identity.retired === null ? formerPeers() : others(), (poll) => {
        if (poll === null) return;
        this.#lastHeard = poll.heard;
        this.#scheduleRound();
        this.#considerReturn(poll);
      }),
    );
  }

  /**
   * Two rounds in a row must agree, because a leader takes a moment to notice that it has lost its majority.
   */
  #considerReturn(poll: PeerPoll): void {
    const { retired, nodeId } = this.#options.identity;
    const couldBefore = this.#couldReturn;
    this.#couldReturn = retired?.kind === 'survivor' && mayRejoin(poll, retired.initialMember?.id ?? null);
    if (couldBefore && this.#couldReturn) {
      this.#options.returns(
        `${nodeId} was retired by quorate recover, but its cluster is still serving without it`,
        findLeaderStatus(poll)?.log ?? null,
      );
    }
  }

  #ask(peers: readonly PeerEndpoint[], done: (poll: PeerPoll | null) => void): void {
    const { own, exchange } = this.#options;
    const open = new Map(peers.map((peer) => [`${peer.id}=${formatEndpoint(peer.address)}`, peer]));
    const heard: PeerStatus[] = [];
    const busy: string[] = [];
    const finishIfComplete = (): void => {
      if (open.size === 0 && this.#rounds.delete(abort)) done({ own: own(), heard, busy });
    };
    const cancels = [...open].map(([key, peer]) =>
      exchange(peer, own(), (outcome) => {
        open.delete(key);
        if (outcome === 'busy') {
          busy.push(peer.id);
        } else if (outcome !== 'silent') {
          heard.push(outcome);
          this.#compareWith(outcome);
        }
        finishIfComplete();
      }),
    );
    const abort = (): void => {
      this.#rounds.delete(abort);
      for (const cancel of cancels) cancel();
      done(null);
    };
    this.#rounds.add(abort);
    finishIfComplete();
  }

  #compareWith(other: PeerStatus): void {
    const own = this.#options.own();
    const now = this.#options.clock.now();
    const peer = nodeNameOf(other.member);
    const splitBrainKind = splitBrainKindOf(own, other);
    this.#dropStaleConflicts();
    if (splitBrainKind === null) return void this.#conflicts.delete(peer);
    const known = this.#conflicts.get(peer);
    // Without TLS a sender can claim any name, so their number is limited.
    if (known === undefined && this.#conflicts.size >= MAX_MEMBERS) return;
    const since = known?.since ?? now;
    const index = (this.#options.identity.genesis?.recoveryOrigin?.lastIndex ?? 0) + 1;
    const isDue = splitBrainKind === 'siblings' || now - since >= OUTLIVED_MS;
    const fork = isDue ? { peer, index, stopped: null, message: describeSplitBrain(own, other) } : null;
    this.#conflicts.set(peer, { since, lastContactAt: now, fork });
    if (fork !== null && fork.message !== known?.fork?.message) this.#options.alarm(fork);
  }

  #dropStaleConflicts(): void {
    for (const [peer, { lastContactAt }] of this.#conflicts) {
      if (this.#options.clock.now() - lastContactAt > ALARM_MS) this.#conflicts.delete(peer);
    }
  }
}

function describeSplitBrain(...conflicts: readonly PeerStatus[]): string {
  const sides = conflicts.map(
    ({ member, client, lineage }) => `${nodeNameOf(member)} at ${client} is running in ${lineage[0]}`,
  );
  return (
    `split brain after quorate recover: ${sides.join(', and ')}. Both clusters can accept writes and grant ` +
    'the same lock. Choose one, then back up and stop the other: see docs/operate/disaster-recovery.md#resolve-a-split-brain'
  );
}
