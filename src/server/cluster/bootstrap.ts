/**
 * Founds a cluster: the initial voters agree once on a genesis record, which contains the cluster id and the voters.
 * This is a pure function: events come in, actions go out. A node is fresh while it has no genesis record.
 *
 * An empty node cannot know whether it is new or has lost its data, so nothing happens until the operator runs `init`.
 *
 *   fresh     on `init`, this node polls all other voters (`initPoll`). If none objects, it tells the
 *             node with the smallest id (`initAgreed`)
 *             that node is still connected to the same data directories, and all are fresh:
 *             it creates the genesis record                                                  ► storing
 *             another node receives a genesis record that lists its data directory           ► storing
 *   storing   the record is durable                                                          ► founded
 *   founded   sends the record to every connected node that has none, and may vote from now on
 *
 * One `init` event is one attempt, and no node remembers it afterwards. The caller repeats it (init-requests.ts).
 *
 * The same directories never get two records with different ids:
 *
 * - Only one node creates a record, and sends it only when it is on its disk. If the node crashes before that, no other
 *   node has heard of the record; if it crashes later, it finds the record again.
 * - From `announce` on, this node's hello carries the cluster id, even before the record is on disk. So a founder that
 *   connects later does not consider this node fresh. (When a peer reconnects, this node closes the peer's old
 *   connection before it sends its hello. So no message from the old connection can arrive after the hello.)
 * - A data directory stores only one record, ever, and refuses any other.
 *
 * If a node crashes before it has stored the record, any member that has the record sends it again.
 *
 * Not covered: two processes that run at the same time on copies of the founder's fresh directory. Each can found a
 * cluster. The ids differ, so the clusters never mix, and the nodes report the copies (`contested`).
 */
import type { ErrorCode } from '../../wire/errors.ts';
import type {
  Genesis,
  GenesisVoter,
  InitMessage,
  InitObjection,
  PeerHello,
} from '../../wire/messages/peer-protocol.ts';

export interface BootstrapSelf {
  readonly nodeId: string;
  readonly incarnation: string;
  readonly clusterName: string;
  /** The ids of all configured voters, including this node; sorted. */
  readonly voters: readonly string[];
}

type Peer = Pick<PeerHello, 'nodeId' | 'incarnation' | 'clusterId'>;

interface Linked {
  /** The connected nodes by id, with the hello that each sent. */
  readonly linked: ReadonlyMap<string, Peer>;
}

interface Fresh extends Linked {
  readonly phase: 'fresh';
  /** A node that is, or was, a member of an existing cluster; null if this node has heard of none. */
  readonly knownMember: string | null;
  /** The number of this node's latest poll. Answers to earlier polls are ignored. */
  readonly round: number;
  /** The nodes that have not answered that poll yet. Empty if no poll is running. */
  readonly awaited: readonly string[];
}

export type Bootstrap = Linked &
  (
    | Fresh
    | { readonly phase: 'storing'; readonly genesis: Genesis }
    | { readonly phase: 'founded'; readonly genesis: Genesis }
  );

export type BootstrapInput =
  /**
   * Sent once, as the first event. `stored` is the genesis record (cluster id and first voters) in the data directory,
   * or null if there is none.
   */
  | { readonly type: 'start'; readonly stored: Genesis | null }
  /** A connection is complete: both sides have accepted the other's hello. */
  | { readonly type: 'linkUp'; readonly hello: Peer }
  | { readonly type: 'linkDown'; readonly peer: string }
  /** `member` is a member of an existing cluster, or was one until it lost its data. It may be this node. */
  | { readonly type: 'clusterExists'; readonly member: string }
  /** The operator wants a new cluster. `uptimeMs` is how long this node has accepted connections of peers. */
  | { readonly type: 'init'; readonly minUptimeMs: number; readonly uptimeMs: number }
  /** The operator no longer waits, so a running poll must not found a cluster. */
  | { readonly type: 'initAbandoned' }
  | {
      readonly type: 'initMessage';
      readonly from: string;
      readonly message: InitMessage;
      readonly uptimeMs: number;
    }
  | { readonly type: 'genesis'; readonly from: string; readonly genesis: Genesis }
  /** The genesis record (cluster id and first voters) that the `store` action requested is now on disk. */
  | { readonly type: 'stored' };

/** An effect of a bootstrap step. The caller must execute the actions of a step in order. */
export type BootstrapAction =
  /**
   * From now on, send the cluster id of `genesis` in handshakes, and close connections to peers with another cluster
   * id.
   */
  | { readonly type: 'announce'; readonly genesis: Genesis }
  /** Write `genesis` to the identity file in the data directory, then send the event `stored`. */
  | { readonly type: 'store'; readonly genesis: Genesis }
  | { readonly type: 'send'; readonly peer: string; readonly genesis: Genesis }
  | { readonly type: 'tell'; readonly peer: string; readonly message: InitMessage }
  /** Reports that an attempt of `init` has failed, because the node `by` objects. It may be this node. */
  | { readonly type: 'objected'; readonly by: string; readonly objection: InitObjection }
  /** The genesis record (cluster id and first voters) is on disk: the node must open its log and may begin to vote. */
  | { readonly type: 'founded'; readonly genesis: Genesis }
  /** Reports that a genesis record (cluster id and first voters) from a peer was refused. The state is unchanged. */
  | { readonly type: 'reject'; readonly from: string; readonly code: ErrorCode; readonly message: string };

export interface BootstrapStep {
  readonly state: Bootstrap;
  readonly actions: readonly BootstrapAction[];
}

export const NOT_STARTED: Bootstrap = {
  phase: 'fresh',
  linked: new Map(),
  knownMember: null,
  round: 0,
  awaited: [],
};

/**
 * Applies one event, and returns the new state and the actions to execute. `drawn` is the cluster id that is used if
 * this node founds the cluster: 128 random bits as 32 hex digits, different in each process.
 */
export function bootstrapStep(
  self: BootstrapSelf,
  state: Bootstrap,
  input: BootstrapInput,
  drawn: string,
): BootstrapStep {
  switch (input.type) {
    case 'start':
      if (input.stored === null) return { state, actions: [] };
      return {
        state: { phase: 'founded', linked: state.linked, genesis: input.stored },
        actions: [
          { type: 'announce', genesis: input.stored },
          { type: 'founded', genesis: input.stored },
        ],
      };
    case 'linkUp':
      return linkUp(state, input.hello);
    case 'linkDown': {
      const linked = new Map(state.linked);
      linked.delete(input.peer);
      return { state: withoutPoll({ ...state, linked }), actions: [] };
    }
    case 'clusterExists':
      if (state.phase !== 'fresh') return { state, actions: [] };
      return { state: { ...state, knownMember: input.member }, actions: [] };
    case 'init':
      if (state.phase !== 'fresh') return { state, actions: [] };
      return beginPoll(self, state, input, drawn);
    case 'initAbandoned':
      return { state: withoutPoll(state), actions: [] };
    case 'initMessage':
      return initMessage(self, state, input, drawn);
    case 'genesis':
      return received(self, state, input.from, input.genesis);
    case 'stored':
      return stored(state);
  }
}

function linkUp(state: Bootstrap, hello: Peer): BootstrapStep {
  const linked = new Map([...state.linked, [hello.nodeId, hello]]);
  const actions = state.phase === 'founded' ? handOut(state.genesis, [hello]) : [];
  return { state: { ...state, linked }, actions };
}

function withoutPoll(state: Bootstrap): Bootstrap {
  return state.phase === 'fresh' ? { ...state, awaited: [] } : state;
}

/** Returns why this node does not agree to a new cluster now, or null if it agrees. */
function objectionOf(self: BootstrapSelf, state: Bootstrap, lacksUptimeMs: number): InitObjection | null {
  if (state.phase !== 'fresh') return { reason: 'cluster', nodes: [self.nodeId] };
  const member = knownMemberOf(state);
  if (member !== null) return { reason: 'cluster', nodes: [member] };
  const unlinked = unlinkedOf(self, state);
  if (unlinked.length > 0) return { reason: 'unlinked', nodes: unlinked };
  return lacksUptimeMs > 0 ? { reason: 'young', nodes: [] } : null;
}

/** Returns a node that is, or was, a member of an existing cluster; null if this node has heard of none. */
export function knownMemberOf({ knownMember, linked }: Fresh): string | null {
  return knownMember ?? [...linked.values()].find(({ clusterId }) => clusterId !== null)?.nodeId ?? null;
}

/** Returns the other configured voters that are not connected. */
export function unlinkedOf(self: BootstrapSelf, { linked }: Linked): readonly string[] {
  return self.voters.filter((id) => id !== self.nodeId && !linked.has(id));
}

function objected(state: Bootstrap, by: string, objection: InitObjection): BootstrapStep {
  return { state: withoutPoll(state), actions: [{ type: 'objected', by, objection }] };
}

function beginPoll(
  self: BootstrapSelf,
  state: Fresh,
  { minUptimeMs, uptimeMs }: Extract<BootstrapInput, { type: 'init' }>,
  drawn: string,
): BootstrapStep {
  const objection = objectionOf(self, state, minUptimeMs - uptimeMs);
  if (objection !== null) return objected(state, self.nodeId, objection);
  // A running poll is not replaced: with a long round trip, no poll would ever be complete.
  if (state.awaited.length > 0) return { state, actions: [] };
  const awaited = self.voters.filter((id) => id !== self.nodeId);
  if (awaited.length === 0) return agreed(self, state, drawn);
  const message = { type: 'initPoll', round: state.round + 1, minUptimeMs } as const;
  return {
    state: { ...state, round: message.round, awaited },
    actions: awaited.map((peer) => ({ type: 'tell', peer, message })),
  };
}

function initMessage(
  self: BootstrapSelf,
  state: Bootstrap,
  { from, message, uptimeMs }: Extract<BootstrapInput, { type: 'initMessage' }>,
  drawn: string,
): BootstrapStep {
  switch (message.type) {
    case 'initPoll': {
      const objection = objectionOf(self, state, message.minUptimeMs - uptimeMs);
      const answer = { type: 'initAnswer', round: message.round, objection } as const;
      return { state, actions: [{ type: 'tell', peer: from, message: answer }] };
    }
    case 'initAnswer': {
      const isAwaited =
        state.phase === 'fresh' && state.round === message.round && state.awaited.includes(from);
      if (!isAwaited) return { state, actions: [] };
      if (message.objection !== null) return objected(state, from, message.objection);
      const next = { ...state, awaited: state.awaited.filter((id) => id !== from) };
      return next.awaited.length > 0 ? { state: next, actions: [] } : agreed(self, next, drawn);
    }
    case 'initAgreed':
      return found(self, state, message.voters, drawn);
  }
}

/** Ends a poll in which no other node has objected. This node may have heard of a cluster since the poll began. */
function agreed(self: BootstrapSelf, state: Fresh, drawn: string): BootstrapStep {
  const objection = objectionOf(self, state, 0);
  if (objection !== null) return objected(state, self.nodeId, objection);
  const voters = directoriesOf(self, state);
  const [founder = self.nodeId] = self.voters;
  if (founder === self.nodeId) return found(self, state, voters, drawn);
  return { state, actions: [{ type: 'tell', peer: founder, message: { type: 'initAgreed', voters } }] };
}

/** Returns the data directories of this node and of the connected voters. */
function directoriesOf(self: BootstrapSelf, { linked }: Linked): readonly GenesisVoter[] {
  return self.voters.flatMap((id) => {
    const node = id === self.nodeId ? self : linked.get(id);
    return node === undefined ? [] : [{ id, incarnation: node.incarnation }];
  });
}

/**
 * Founds the cluster by creating its genesis record. Does nothing unless this node has the smallest id, has no
 * objection itself, and is connected to exactly the data directories that were polled.
 */
function found(
  self: BootstrapSelf,
  state: Bootstrap,
  polled: readonly GenesisVoter[],
  drawn: string,
): BootstrapStep {
  const voters = directoriesOf(self, state);
  const arePolled = voters.every(({ incarnation }, place) => incarnation === polled[place]?.incarnation);
  const mayFound = self.voters[0] === self.nodeId && arePolled && objectionOf(self, state, 0) === null;
  return mayFound
    ? store(state, { clusterId: drawn, clusterName: self.clusterName, voters })
    : { state, actions: [] };
}

function store(state: Bootstrap, genesis: Genesis): BootstrapStep {
  return {
    state: { phase: 'storing', linked: state.linked, genesis },
    actions: [
      { type: 'announce', genesis },
      { type: 'store', genesis },
    ],
  };
}

function received(self: BootstrapSelf, state: Bootstrap, from: string, genesis: Genesis): BootstrapStep {
  const refusal =
    state.phase === 'fresh'
      ? notOurs(self, genesis, state.linked.get(from))
      : notTheSame(state.genesis, genesis);
  if (refusal !== null) return { state, actions: [{ type: 'reject', from, ...refusal }] };
  return state.phase === 'fresh' ? store(state, genesis) : { state, actions: [] };
}

interface Refusal {
  readonly code: ErrorCode;
  readonly message: string;
}

/**
 * Returns why a received genesis record (cluster id and first voters) is refused, or null if it is accepted. The record
 * must match this node's cluster name and voters. It must also list the data directories of this node and of the
 * sender.
 */
function notOurs(self: BootstrapSelf, genesis: Genesis, sender: Peer | undefined): Refusal | null {
  const ids = genesis.voters.map((voter) => voter.id).toSorted();
  const sameVoters = ids.length === self.voters.length && ids.every((id, place) => id === self.voters[place]);
  if (genesis.clusterName !== self.clusterName || !sameVoters) {
    const message = `a genesis of cluster "${genesis.clusterName}" with the voters ${ids.join(', ')} is not ours`;
    return { code: 'WRONG_CLUSTER', message };
  }
  const names = (peer: { nodeId: string; incarnation: string }): boolean =>
    genesis.voters.some((voter) => voter.id === peer.nodeId && voter.incarnation === peer.incarnation);
  if (names(self) && sender !== undefined && names(sender)) return null;
  const stranger = names(self) ? 'its sender' : self.nodeId;
  return {
    code: 'INCARNATION_FENCED',
    message: `cluster ${genesis.clusterId} was founded with another data directory of ${stranger}`,
  };
}

function notTheSame(own: Genesis, other: Genesis): Refusal | null {
  if (own.clusterId === other.clusterId) return null;
  const message = `a genesis of cluster ${other.clusterId} came to a member of cluster ${own.clusterId}`;
  return { code: 'WRONG_CLUSTER', message };
}

function stored(state: Bootstrap): BootstrapStep {
  if (state.phase !== 'storing') throw new Error(`a genesis became durable while ${state.phase}`);
  const { genesis, linked } = state;
  return {
    state: { phase: 'founded', genesis, linked },
    actions: [{ type: 'founded', genesis }, ...handOut(genesis, [...linked.values()])],
  };
}

/**
 * Returns actions that send the genesis record (cluster id and first voters) to each first voter that connected without
 * one. A node that has received the record meanwhile ignores the duplicate.
 */
function handOut(genesis: Genesis, peers: readonly Peer[]): readonly BootstrapAction[] {
  const members = new Map(genesis.voters.map((voter) => [voter.id, voter.incarnation]));
  return peers
    .filter((peer) => peer.clusterId === null && members.get(peer.nodeId) === peer.incarnation)
    .map((peer) => ({ type: 'send', peer: peer.nodeId, genesis }));
}
