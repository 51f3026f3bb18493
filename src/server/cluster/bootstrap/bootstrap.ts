/**
 * Bootstraps a cluster: the initial voters agree once on a genesis record, which contains the cluster id and
 * the voters. This is a pure function: events come in, actions go out. A node is fresh while it has no
 * genesis record.
 *
 * An empty node cannot know whether it is new or has lost its data, so nothing happens until the operator
 * runs `init`.
 *
 *   fresh     on `init`, this node polls all other voters (`initPoll`). If none objects, it tells the
 *             node with the smallest id (`initAgreed`)
 *             that node is still connected to the same data directories, and all are fresh:
 *             it creates the genesis record                                                  ► storing
 *             another node receives a genesis record that lists its data directory           ► storing
 *   storing   the record is durable                                                          ► bootstrapped
 *   bootstrapped   sends the record to every connected node that has none, and may vote from now on
 *
 * One `init` event is one attempt, and no node remembers it afterwards. The caller repeats it
 * (init-requests.ts).
 *
 * The same directories never get two records with different ids:
 *
 * - Only one node creates a record, and sends it only when it is on its disk. If the node crashes before
 *   that, no other node has heard of the record; if it crashes later, it finds the record again.
 * - From `announce` on, this node's hello carries the cluster id, even before the record is on disk. So an
 *   initial member that connects later does not consider this node fresh. (When a peer reconnects, this node
 *   closes the peer's old connection before it sends its hello. So no message from the old connection can
 *   arrive after the hello.)
 * - A data directory stores only one record, ever, and rejects any other.
 *
 * If a node crashes before it has stored the record, any member that has the record sends it again.
 *
 * Not covered: two processes that run at the same time on copies of the initial member's fresh directory.
 * Each can bootstrap a cluster. The ids differ, so the clusters never mix, and the nodes report the copies
 * (`duplicateIds`).
 */
import type { ErrorCode } from '../../../wire/errors.ts';
import type {
  ClusterInitMessage,
  ClusterInitRejection,
  Genesis,
  InitialVoter,
  PeerHello,
} from '../../../wire/messages/peer-protocol.ts';

export interface BootstrapLocalNode {
  readonly nodeId: string;
  readonly incarnation: string;
  readonly clusterName: string;
  /** The ids of all configured voters, including this node; sorted. */
  readonly voters: readonly string[];
}

type BootstrapPeer = Pick<PeerHello, 'nodeId' | 'incarnation' | 'clusterId'>;

interface ConnectedPeers {
  /** The connected nodes by id, with the hello that each sent. */
  readonly linked: ReadonlyMap<string, BootstrapPeer>;
}

interface FreshState extends ConnectedPeers {
  readonly phase: 'fresh';
  /** A node that is, or was, a member of an existing cluster; null if this node has heard of none. */
  readonly knownMember: string | null;
  /** The number of this node's latest poll. Responses to earlier polls are ignored. */
  readonly round: number;
  /** The nodes that have not responded to that poll yet. Empty if no poll is running. */
  readonly awaited: readonly string[];
  /** The first rules of the `init` that began that poll; null if it has none. */
  readonly firstRules: string | null;
}

export type BootstrapState = ConnectedPeers &
  (
    | FreshState
    | { readonly phase: 'storing'; readonly genesis: Genesis }
    | { readonly phase: 'bootstrapped'; readonly genesis: Genesis }
  );

export type BootstrapInput =
  /**
   * Sent once, as the first event. `stored` is the genesis record (cluster id and first voters) in the data
   * directory, or null if there is none.
   */
  | { readonly type: 'start'; readonly stored: Genesis | null }
  /** A connection is complete: both sides have accepted the other's hello. */
  | { readonly type: 'linkUp'; readonly hello: BootstrapPeer }
  | { readonly type: 'linkDown'; readonly peer: string }
  /** `member` is a member of an existing cluster, or was one until it lost its data. It may be this node. */
  | { readonly type: 'clusterExists'; readonly member: string }
  /** The operator wants a new cluster. `uptimeMs` is how long this node has accepted connections of peers. */
  | {
      readonly type: 'init';
      readonly minUptimeMs: number;
      readonly uptimeMs: number;
      readonly firstRules?: string | null;
    }
  /** The operator no longer waits, so a running poll must not bootstrap a cluster. */
  | { readonly type: 'initAbandoned' }
  | {
      readonly type: 'initMessage';
      readonly from: string;
      readonly message: ClusterInitMessage;
      readonly uptimeMs: number;
    }
  | { readonly type: 'genesis'; readonly from: string; readonly genesis: Genesis }
  /**
   * The genesis record (cluster id and first voters) that the `storeGenesis` action requested is now on disk.
   */
  | { readonly type: 'stored' };

/** An effect of a bootstrap step. The caller must execute the actions of a step in order. */
export type BootstrapAction =
  /**
   * From now on, send the cluster id of `genesis` in handshakes, and close connections to peers with another
   * cluster id.
   */
  | { readonly type: 'announce'; readonly genesis: Genesis }
  /** Write `genesis` to the identity file in the data directory, then send the event `stored`. */
  | { readonly type: 'store'; readonly genesis: Genesis }
  | { readonly type: 'send'; readonly peer: string; readonly genesis: Genesis }
  | { readonly type: 'sendInit'; readonly peer: string; readonly message: ClusterInitMessage }
  /** Reports that an attempt of `init` has failed, because the node `by` objects. It may be this node. */
  | { readonly type: 'objected'; readonly by: string; readonly objection: ClusterInitRejection }
  /**
   * The genesis record (cluster id and first voters) is on disk: the node must open its log and may begin to
   * vote.
   */
  | { readonly type: 'bootstrapped'; readonly genesis: Genesis }
  /**
   * Reports that a genesis record (cluster id and first voters) from a peer was rejected. The state is
   * unchanged.
   */
  | { readonly type: 'reject'; readonly from: string; readonly code: ErrorCode; readonly message: string };

export interface BootstrapStep {
  readonly state: BootstrapState;
  readonly actions: readonly BootstrapAction[];
}

export const NOT_STARTED: BootstrapState = {
  phase: 'fresh',
  linked: new Map(),
  knownMember: null,
  round: 0,
  awaited: [],
  firstRules: null,
};

/**
 * Applies one event, and returns the new state and the actions to execute. `newClusterId` is the cluster id
 * that is used if this node bootstraps the cluster: 128 random bits as 32 hex digits, different in each
 * process.
 */
export function bootstrapStep(
  self: BootstrapLocalNode,
  state: BootstrapState,
  input: BootstrapInput,
  newClusterId: string,
): BootstrapStep {
  switch (input.type) {
    case 'start':
      if (input.stored === null) return { state, actions: [] };
      return {
        state: { phase: 'bootstrapped', linked: state.linked, genesis: input.stored },
        actions: [
          { type: 'announce', genesis: input.stored },
          { type: 'bootstrapped', genesis: input.stored },
        ],
      };
    case 'linkUp':
      return onLinkUp(state, input.hello);
    case 'linkDown': {
      const linked = new Map(state.linked);
      linked.delete(input.peer);
      return { state: cancelInitPoll({ ...state, linked }), actions: [] };
    }
    case 'clusterExists':
      if (state.phase !== 'fresh') return { state, actions: [] };
      return { state: { ...state, knownMember: input.member }, actions: [] };
    case 'init':
      if (state.phase !== 'fresh') return { state, actions: [] };
      return beginInitPoll(self, state, input, newClusterId);
    case 'initAbandoned':
      return { state: cancelInitPoll(state), actions: [] };
    case 'initMessage':
      return onInitMessage(self, state, input, newClusterId);
    case 'genesis':
      return onGenesis(self, state, input.from, input.genesis);
    case 'stored':
      return onStored(state);
  }
}

function onLinkUp(state: BootstrapState, hello: BootstrapPeer): BootstrapStep {
  const linked = new Map([...state.linked, [hello.nodeId, hello]]);
  const actions = state.phase === 'bootstrapped' ? sendGenesis(state.genesis, [hello]) : [];
  return { state: { ...state, linked }, actions };
}

function cancelInitPoll(state: BootstrapState): BootstrapState {
  return state.phase === 'fresh' ? { ...state, awaited: [] } : state;
}

/** Returns why this node does not agree to a new cluster now, or null if it agrees. */
function initObjectionOf(
  self: BootstrapLocalNode,
  state: BootstrapState,
  missingUptimeMs: number,
): ClusterInitRejection | null {
  if (state.phase !== 'fresh') return { reason: 'cluster', nodes: [self.nodeId] };
  const member = findExistingClusterMember(state);
  if (member !== null) return { reason: 'cluster', nodes: [member] };
  const unlinked = disconnectedVoters(self, state);
  if (unlinked.length > 0) return { reason: 'unlinked', nodes: unlinked };
  return missingUptimeMs > 0 ? { reason: 'young', nodes: [] } : null;
}

/** Returns a node that is, or was, a member of an existing cluster; null if this node has heard of none. */
export function findExistingClusterMember({ knownMember, linked }: FreshState): string | null {
  return knownMember ?? [...linked.values()].find(({ clusterId }) => clusterId !== null)?.nodeId ?? null;
}

/** Returns the other configured voters that are not connected. */
export function disconnectedVoters(self: BootstrapLocalNode, { linked }: ConnectedPeers): readonly string[] {
  return self.voters.filter((id) => id !== self.nodeId && !linked.has(id));
}

function failAttempt(state: BootstrapState, by: string, objection: ClusterInitRejection): BootstrapStep {
  return { state: cancelInitPoll(state), actions: [{ type: 'objected', by, objection }] };
}

function beginInitPoll(
  self: BootstrapLocalNode,
  state: FreshState,
  { minUptimeMs, uptimeMs, firstRules = null }: Extract<BootstrapInput, { type: 'init' }>,
  newClusterId: string,
): BootstrapStep {
  const objection = initObjectionOf(self, state, minUptimeMs - uptimeMs);
  if (objection !== null) return failAttempt(state, self.nodeId, objection);
  // A running poll is not replaced: with a long round trip, no poll would ever be complete.
  if (state.awaited.length > 0) return { state, actions: [] };
  const awaited = self.voters.filter((id) => id !== self.nodeId);
  if (awaited.length === 0) return onAllAgreed(self, { ...state, firstRules }, newClusterId);
  const message = { type: 'initPoll', round: state.round + 1, minUptimeMs } as const;
  return {
    state: { ...state, round: message.round, awaited, firstRules },
    actions: awaited.map((peer) => ({ type: 'sendInit', peer, message })),
  };
}

function onInitMessage(
  self: BootstrapLocalNode,
  state: BootstrapState,
  { from, message, uptimeMs }: Extract<BootstrapInput, { type: 'initMessage' }>,
  newClusterId: string,
): BootstrapStep {
  switch (message.type) {
    case 'initPoll': {
      // The sender receives the genesis record once it is durable. An objection would fail an `init` that is
      // succeeding.
      const incarnation = state.linked.get(from)?.incarnation;
      if (
        state.phase === 'storing' &&
        state.genesis.voters.some((each) => each.incarnation === incarnation)
      ) {
        return { state, actions: [] };
      }
      const objection = initObjectionOf(self, state, message.minUptimeMs - uptimeMs);
      const response = { type: 'initResponse', round: message.round, objection } as const;
      return { state, actions: [{ type: 'sendInit', peer: from, message: response }] };
    }
    case 'initResponse': {
      const isAwaited =
        state.phase === 'fresh' && state.round === message.round && state.awaited.includes(from);
      if (!isAwaited) return { state, actions: [] };
      if (message.objection !== null) return failAttempt(state, from, message.objection);
      const next = { ...state, awaited: state.awaited.filter((id) => id !== from) };
      return next.awaited.length > 0 ? { state: next, actions: [] } : onAllAgreed(self, next, newClusterId);
    }
    case 'initAgreed':
      return bootstrapCluster(self, state, message, newClusterId);
  }
}

/**
 * Ends a poll in which no other node has objected. This node may have heard of a cluster since the poll
 * began.
 */
function onAllAgreed(self: BootstrapLocalNode, state: FreshState, newClusterId: string): BootstrapStep {
  const objection = initObjectionOf(self, state, 0);
  if (objection !== null) return failAttempt(state, self.nodeId, objection);
  const message = {
    type: 'initAgreed',
    voters: connectedGenesisVoters(self, state),
    firstRules: state.firstRules,
  } as const;
  const [initialMember = self.nodeId] = self.voters;
  if (initialMember === self.nodeId) return bootstrapCluster(self, state, message, newClusterId);
  return { state, actions: [{ type: 'sendInit', peer: initialMember, message }] };
}

/** Returns the data directories of this node and of the connected voters. */
function connectedGenesisVoters(
  self: BootstrapLocalNode,
  { linked }: ConnectedPeers,
): readonly InitialVoter[] {
  return self.voters.flatMap((id) => {
    const node = id === self.nodeId ? self : linked.get(id);
    return node === undefined ? [] : [{ id, incarnation: node.incarnation }];
  });
}

/**
 * Bootstraps the cluster by creating its genesis record. Does nothing unless this node has the smallest id,
 * has no objection itself, and is connected to exactly the data directories that were polled.
 */
function bootstrapCluster(
  self: BootstrapLocalNode,
  state: BootstrapState,
  { voters: polled, firstRules }: Extract<ClusterInitMessage, { type: 'initAgreed' }>,
  newClusterId: string,
): BootstrapStep {
  const voters = connectedGenesisVoters(self, state);
  const arePolled = voters.every(({ incarnation }, index) => incarnation === polled[index]?.incarnation);
  const mayBootstrap =
    self.voters[0] === self.nodeId && arePolled && initObjectionOf(self, state, 0) === null;
  const rules = firstRules === null ? {} : { firstRules };
  return mayBootstrap
    ? storeGenesis(state, { clusterId: newClusterId, clusterName: self.clusterName, voters, ...rules })
    : { state, actions: [] };
}

function storeGenesis(state: BootstrapState, genesis: Genesis): BootstrapStep {
  return {
    state: { phase: 'storing', linked: state.linked, genesis },
    actions: [
      { type: 'announce', genesis },
      { type: 'store', genesis },
    ],
  };
}

function onGenesis(
  self: BootstrapLocalNode,
  state: BootstrapState,
  from: string,
  genesis: Genesis,
): BootstrapStep {
  const rejection =
    state.phase === 'fresh'
      ? checkGenesisMatchesSelf(self, genesis, state.linked.get(from))
      : checkSameCluster(state.genesis, genesis);
  if (rejection !== null) return { state, actions: [{ type: 'reject', from, ...rejection }] };
  return state.phase === 'fresh' ? storeGenesis(state, genesis) : { state, actions: [] };
}

interface GenesisRejection {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Returns why a received genesis record (cluster id and first voters) is rejected, or null if it is accepted.
 * The record must match this node's cluster name and voters. It must also list the data directories of this
 * node and of the sender.
 */
function checkGenesisMatchesSelf(
  self: BootstrapLocalNode,
  genesis: Genesis,
  sender: BootstrapPeer | undefined,
): GenesisRejection | null {
  const ids = genesis.voters.map((voter) => voter.id).toSorted();
  const sameVoters = ids.length === self.voters.length && ids.every((id, index) => id === self.voters[index]);
  if (genesis.clusterName !== self.clusterName || !sameVoters) {
    const message = `genesis record for cluster "${genesis.clusterName}" with voters ${ids.join(', ')} does not match this node's configuration`;
    return { code: 'WRONG_CLUSTER', message };
  }
  const names = (peer: { nodeId: string; incarnation: string }): boolean =>
    genesis.voters.some((voter) => voter.id === peer.nodeId && voter.incarnation === peer.incarnation);
  if (names(self) && sender !== undefined && names(sender)) return null;
  const unlisted = names(self) ? 'the sender' : self.nodeId;
  return {
    code: 'MEMBER_UNKNOWN',
    message: `cluster ${genesis.clusterId} was bootstrapped with a different data directory for ${unlisted}`,
  };
}

function checkSameCluster(own: Genesis, other: Genesis): GenesisRejection | null {
  if (own.clusterId === other.clusterId) return null;
  const message = `received a genesis record for cluster ${other.clusterId}, but this node belongs to cluster ${own.clusterId}`;
  return { code: 'WRONG_CLUSTER', message };
}

function onStored(state: BootstrapState): BootstrapStep {
  if (state.phase !== 'storing') {
    throw new Error(`the genesis record was stored in the unexpected bootstrap phase ${state.phase}`);
  }
  const { genesis, linked } = state;
  return {
    state: { phase: 'bootstrapped', genesis, linked },
    actions: [{ type: 'bootstrapped', genesis }, ...sendGenesis(genesis, [...linked.values()])],
  };
}

/**
 * Returns actions that send the genesis record (cluster id and first voters) to each first voter that
 * connected without one. A node that has received the record meanwhile ignores the duplicate.
 */
function sendGenesis(genesis: Genesis, peers: readonly BootstrapPeer[]): readonly BootstrapAction[] {
  const members = new Map(genesis.voters.map((voter) => [voter.id, voter.incarnation]));
  return peers
    .filter((peer) => peer.clusterId === null && members.get(peer.nodeId) === peer.incarnation)
    .map((peer) => ({ type: 'send', peer: peer.nodeId, genesis }));
}
