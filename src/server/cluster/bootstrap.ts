/**
 * Founds a cluster: the initial voters agree once on a genesis record, which contains the cluster id and the voters.
 * This is a pure function: events come in, actions go out. A node is fresh while it has no genesis record.
 *
 *   fresh     the node with the smallest id is connected to all voters, and all are fresh:
 *             it creates the genesis record                                                  ► storing
 *             another node receives a genesis record that lists its data directory           ► storing
 *   storing   the record is durable                                                          ► founded
 *   founded   sends the record to every connected node that has none, and may vote from now on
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
import type { Genesis, PeerHello } from '../../wire/messages/peer-protocol.ts';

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

export type Bootstrap = Linked &
  (
    | { readonly phase: 'fresh' }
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
  /** The genesis record (cluster id and first voters) is on disk: the node must open its log and may begin to vote. */
  | { readonly type: 'founded'; readonly genesis: Genesis }
  /** Reports that a genesis record (cluster id and first voters) from a peer was refused. The state is unchanged. */
  | { readonly type: 'reject'; readonly from: string; readonly code: ErrorCode; readonly message: string };

export interface BootstrapStep {
  readonly state: Bootstrap;
  readonly actions: readonly BootstrapAction[];
}

export const NOT_STARTED: Bootstrap = { phase: 'fresh', linked: new Map() };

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
      if (input.stored === null) return foundIfComplete(self, state, drawn);
      return {
        state: { ...state, phase: 'founded', genesis: input.stored },
        actions: [
          { type: 'announce', genesis: input.stored },
          { type: 'founded', genesis: input.stored },
        ],
      };
    case 'linkUp':
      return linkUp(self, state, input.hello, drawn);
    case 'linkDown': {
      const linked = new Map(state.linked);
      linked.delete(input.peer);
      return { state: { ...state, linked }, actions: [] };
    }
    case 'genesis':
      return received(self, state, input.from, input.genesis);
    case 'stored':
      return stored(state);
  }
}

function linkUp(self: BootstrapSelf, state: Bootstrap, hello: Peer, drawn: string): BootstrapStep {
  const linked = { ...state, linked: new Map([...state.linked, [hello.nodeId, hello]]) };
  switch (linked.phase) {
    case 'fresh':
      return foundIfComplete(self, linked, drawn);
    case 'storing':
      return { state: linked, actions: [] };
    case 'founded':
      return { state: linked, actions: handOut(linked.genesis, [hello]) };
  }
}

/**
 * Founds the cluster by creating its genesis record. Does nothing unless this node has the smallest id, and all other
 * voters are connected and belong to no cluster yet.
 */
function foundIfComplete(self: BootstrapSelf, state: Bootstrap, drawn: string): BootstrapStep {
  const incarnations = new Map([[self.nodeId, self.incarnation]]);
  for (const peer of state.linked.values()) {
    if (peer.clusterId === null) incarnations.set(peer.nodeId, peer.incarnation);
  }
  const voters = self.voters.flatMap((id) => {
    const incarnation = incarnations.get(id);
    return incarnation === undefined ? [] : [{ id, incarnation }];
  });
  const founder = self.voters.every((id) => self.nodeId <= id);
  if (!founder || voters.length < self.voters.length) return { state, actions: [] };
  return store(state, { clusterId: drawn, clusterName: self.clusterName, voters });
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
