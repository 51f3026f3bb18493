/**
 * Tracks the members of the cluster as this node knows them. They come from the genesis record (cluster id and first
 * voters) until the first membership change, and from the log afterwards. This class also answers join requests
 * (`placeWanted`), which other nodes send every second:
 *
 *   the asking node                   the answer
 *   is new, or has lost its data      the leader adds it as a learner, or says why it cannot yet. The answer is
 *                                     `admitted` once that change is committed
 *   was replaced while it was away    `refuse` with EPOCH_FENCED, based only on a committed membership
 */
import type { Explain } from '../../raft/contract/explain.ts';
import type { MembersInForce } from '../../raft/contract/io.ts';
import type { MemberRecord, Membership, MembershipAt } from '../../raft/contract/membership.ts';
import { membersOf, votersOf } from '../../raft/members/quorum.ts';
import type { Raft } from '../../raft/raft.ts';
import type { MemberId, Millis } from '../../raft/contract/types.ts';
import { assertLevel } from '../../storage/index.ts';
import type { KnownMembers, PeerAddress, PeerLinks } from '../../transport/index.ts';
import { formatEndpoint, parseEndpoint } from '../../wire/names/endpoints.ts';
import type { ErrorCode } from '../../wire/errors.ts';
import { incarnationOf, memberId, nameOf } from '../../wire/names/member-id.ts';
import type { Genesis, PeerMessage, PlaceWanted } from '../../wire/messages/peer-protocol.ts';
import { FIRST_LEVEL, versionFor, versionOf, type VersionRange } from '../../wire/versions.ts';
import { genesisMembership } from '../contract/genesis-members.ts';
import type { NodeDirectory } from '../contract/host.ts';
import type { RunningCore } from '../contract/core.ts';
import type { LeaderView } from '../contract/leader-view.ts';
import { address as addressKind, isName, MEMBERS_MAX } from '../config/kinds.ts';
import type { NodeSettings } from '../config/settings.ts';
import {
  admissionOf,
  type MemberWish,
  membershipFor,
  namesIn,
  notLetIn,
  raisedLevelOf,
  relocationOf,
  type Situation,
} from './changes.ts';
import type { SupportedLevels } from './supported-levels.ts';
import { MovedMembers } from './moved-members.ts';

/** The longest address that the log can store (membership-codec.ts). */
const ADDRESS_BYTES_MAX = 255;

export interface MemberFacts {
  /** The node's name. */
  readonly id: string;
  /** The member id: the node's name and the random id of its data directory. null before the cluster is founded. */
  readonly member: MemberId | null;
  readonly peer: string;
  readonly role: 'voter' | 'learner' | 'leaving';
}

export interface MemberList {
  readonly members: readonly MemberFacts[];
  /** The names that may join and have not joined yet. */
  readonly invited: readonly string[];
}

export interface ChangingCore extends Pick<RunningCore, 'post'> {
  readonly raft: { status(): Situation['status'] };
  readonly loop: { readonly view: Pick<LeaderView, 'isLeader' | 'linkTo'> };
}

type Directory = Pick<NodeDirectory, 'identity' | 'saveMembership'>;
type Links = Pick<PeerLinks, 'setMembers'>;

export interface MembersEffects {
  /** How long the member has not been connected. */
  awayMs(id: MemberId): Millis;
  /** The range of feature levels (format and protocol versions) that this node supports. */
  readonly levels: VersionRange;
  failed(error: unknown): void;
  readonly explain?: Explain | undefined;
}

export class ClusterMembers {
  readonly #settings: NodeSettings;
  readonly #directory: Directory;
  readonly #effects: MembersEffects;
  /**
   * The uncommitted membership at the end of this node's log; null if there is none. Usually the change is still in
   * progress. It is also possible that a newer leader has discarded the change and this node does not know that yet.
   */
  #open: MembershipAt | null = null;
  /**
   * The newest committed membership, from the log, the data directory or another node. null means that the cluster's
   * initial membership applies.
   */
  #told: MembershipAt | null;
  readonly #moved = new MovedMembers();
  /** The addresses of the members that have greeted this node while it was empty, by name. */
  readonly #greeters = new Map<string, string>();

  constructor(settings: NodeSettings, directory: Directory, effects: MembersEffects) {
    this.#settings = settings;
    this.#directory = directory;
    this.#effects = effects;
    this.#told = directory.identity.membership;
  }

  get #genesis(): Genesis | null {
    return this.#directory.identity.genesis;
  }

  /** The newest committed membership; null while this node is not a member of a cluster. */
  get #committed(): MembershipAt | null {
    return this.#told ?? (this.#genesis === null ? null : genesisMembership(this.#genesis));
  }

  /** The voters of the newest committed membership. */
  get voters(): readonly MemberId[] {
    const committed = this.#committed;
    return committed === null ? [] : votersOf(committed.membership);
  }

  /**
   * The feature level (format and protocol version) of the cluster. A raised level is used only once it is committed,
   * because a new leader could still discard an uncommitted one.
   */
  get level(): number {
    return this.#committed?.membership.level ?? FIRST_LEVEL;
  }

  /**
   * Applies a membership change from the core: updates the peer connections, and stores the membership if it is
   * committed. Throws FORMAT_UNSUPPORTED if this version does not support the membership's feature level.
   */
  changed({ membership, index, isCommitted }: MembersInForce, links: Links): void {
    assertLevel(membership, this.#effects.levels, `cluster "${this.#settings.clusterName}"`);
    const isNew = index > (this.#committed?.index ?? 0);
    this.#open = isNew && !isCommitted ? { membership, index } : null;
    if (isNew && isCommitted) this.#told = { membership, index };
    this.#link(links);
    // Store only committed memberships. Stored memberships are compared by log index. An uncommitted membership may be
    // overwritten by one with a lower index, and would then wrongly appear to be the newer of the two.
    if (!isCommitted || membership.roster === undefined) return;
    if ((this.#directory.identity.membership?.index ?? 0) >= index) return;
    this.#directory.saveMembership({ membership, index }).catch((error: unknown) => {
      this.#effects.failed(error);
    });
  }

  /**
   * Adopts and stores `told`, a committed membership that another node has sent. Does nothing unless `told` is newer
   * than this node's committed membership. An uncommitted membership is dropped unless its index is higher than
   * `told`'s.
   */
  async heard(told: MembershipAt, links: Links): Promise<void> {
    if (told.index <= (this.#committed?.index ?? 0)) return;
    this.#told = told;
    if (this.#open !== null && this.#open.index <= told.index) this.#open = null;
    this.#link(links);
    await this.#directory.saveMembership(told);
  }

  #link(links: Links): void {
    this.#moved.keepOnly(new Set(this.#memberships.flatMap(membersOf)));
    if (this.known !== null) links.setMembers(this.known);
  }

  /**
   * The nodes to connect to: all members of the committed membership and of any uncommitted one. null while this node
   * belongs to no cluster.
   */
  get known(): KnownMembers | null {
    if (this.#committed === null) return null;
    const members = new Map<string, string[]>();
    for (const id of new Set(this.#memberships.flatMap(membersOf)))
      members.set(nameOf(id), [...(members.get(nameOf(id)) ?? []), incarnationOf(id)]);
    const peers = [...members.keys()].flatMap((name) => this.#addressesOf(name));
    return { peers, members, level: this.level };
  }

  /** The uncommitted membership, if there is one, followed by the committed membership. */
  get #memberships(): readonly Membership[] {
    return [this.#open, this.#committed].flatMap((each) => each?.membership ?? []);
  }

  /** The addresses of all other known nodes, from the settings, the memberships and greetings. Join requests go to them. */
  get others(): readonly PeerAddress[] {
    const { id: self, peers } = this.#settings;
    const { replaces } = this.#directory.identity;
    const names = new Set([
      ...peers.map(({ id }) => id),
      ...(replaces?.roster ?? []).map(({ id }) => nameOf(id)),
      ...(this.known?.peers ?? []).map(({ id }) => id),
      ...this.#greeters.keys(),
    ]);
    return [...names].filter((name) => name !== self).flatMap((name) => this.#addressesOf(name));
  }

  /**
   * Handles the join request of another node while this node is empty. Returns true if the sender belongs to a cluster
   * with this node's cluster name, or did. If it is a member, this node asks it for a place from now on.
   */
  greeted({ clusterName, clusterId, nodeId, address, memberSince }: PlaceWanted): boolean {
    const isValid = clusterName === this.#settings.clusterName && isName(nodeId) && isAddress(address);
    if (this.#genesis !== null || clusterId === null || !isValid) return false;
    // The number of addresses is limited, because any process that reaches the peer port can send a greeting.
    const hasRoom = this.#greeters.has(nodeId) || this.#greeters.size < MEMBERS_MAX;
    if (memberSince !== null && hasRoom) this.#greeters.set(nodeId, address);
    return true;
  }

  /** Returns true if the change has begun, or false if nothing has to change. Throws the errors of `membershipFor`. */
  change(wish: MemberWish, core: ChangingCore): boolean {
    const membership = membershipFor(wish, this.#situation(core));
    if (membership === null) return false;
    core.post({ type: 'reconfigure', membership });
    return true;
  }

  /**
   * Raises the feature level (format and protocol version) of the cluster if this node leads and all members support a
   * higher one.
   */
  raiseLevel(core: ChangingCore | null, supported: SupportedLevels): void {
    if (isLeading(core)) post(core, raisedLevelOf(this.#situation(core), supported));
  }

  #situation(core: ChangingCore): Situation {
    const status = core.raft.status();
    const members = membersOf(status.membership);
    return {
      status,
      roster: members.map((id) => ({ id, address: this.#whereIs(id) })),
      isUp: (id) => id === status.id || core.loop.view.linkTo(id) !== null,
      awayMs: (id) => this.#effects.awayMs(id),
    };
  }

  /**
   * Returns the newest committed membership for display, with one entry for each node name. If two members have the
   * same name (the node is rejoining with a new data directory), the former one is listed until it is finally replaced.
   */
  list(raft: Pick<Raft, 'status' | 'membershipAt'> | null): MemberList {
    const told = this.#committed;
    if (told === null) return listOf(this.#settings);
    // The core reports only the last membership of its log. An earlier one may have been committed without a report.
    const committed = raft?.status().committed ?? 0;
    const membership =
      raft !== null && committed > told.index ? raft.membershipAt(committed).membership : told.membership;
    const found = new Map<string, MemberFacts>();
    for (const id of [...membership.learners, ...membership.voters, ...membership.outgoing]) {
      const facts = { id: nameOf(id), member: id, peer: this.#whereIs(id), role: roleOf(id, membership) };
      found.set(facts.id, facts);
    }
    const members = [...found.values()].toSorted((one, other) => (one.id < other.id ? -1 : 1));
    return { members, invited: membership.invited ?? [] };
  }

  /**
   * Answers a join request. `core` is null while this node's consensus core is not running. Only the leader adds nodes.
   */
  answer(question: PlaceWanted, core: ChangingCore | null, links: Links): PeerMessage {
    const answer = this.#answer(question, core);
    const id = memberId(question.nodeId, question.incarnation);
    if (answer.type === 'refuse')
      this.#effects.explain?.({ about: 'members', peer: id }, `request to join refused: ${answer.message}`);
    if (answer.type === 'admitted' && this.#moved.hear(id, question, this.#whereIs(id))) this.#link(links);
    return answer;
  }

  /**
   * Handles a join request that another member has forwarded. Only the leader acts on it. If the request is from a new
   * node, the leader adds the node. If it is from a member that has moved, the leader writes the new address to the
   * log.
   */
  passedOn(question: PlaceWanted, core: ChangingCore | null): void {
    if (!isLeading(core) || this.#answer(question, core).type !== 'admitted') return;
    // Only an existing member can change its address here. A new node's request (`memberSince` is null) is forwarded
    // without any check that the node is reachable at that address.
    if (question.memberSince === null) return;
    const { nodeId, incarnation, address } = question;
    post(core, relocationOf({ id: memberId(nodeId, incarnation), address }, this.#situation(core)));
  }

  /**
   * Returns the join requests of members that have moved: this node has reached them at a new address, but the log
   * still has their old address.
   */
  moved(reachedAt: (name: string) => string | null): readonly PlaceWanted[] {
    return this.#moved.confirmed(reachedAt, (id) => this.#whereIs(id));
  }

  #answer(question: PlaceWanted, core: ChangingCore | null): PeerMessage {
    const { clusterName, clusterId, nodeId: name, incarnation, address, memberSince } = question;
    const { clusterName: own, id: self } = this.#settings;
    if (clusterName !== own)
      return refuse('WRONG_CLUSTER', `${self} belongs to cluster "${own}"; use that name`);
    const [genesis, committed] = [this.#genesis, this.#committed];
    if (genesis === null || committed === null)
      return refuse(
        'NOT_FOUNDED',
        `${self} is empty, and its list of peers is ${this.#settings.peers.map(({ id }) => id).join(', ')}`,
      );
    if (clusterId !== null && clusterId !== genesis.clusterId)
      return refuse('WRONG_CLUSTER', `${self} belongs to another cluster with the name "${own}"`);
    if (!isName(name) || !isAddress(address))
      return refuse('INVALID_ARGUMENT', 'the name or the address of the new member is not valid');
    const needed = versionFor(this.level, { min: question.levelMin, max: question.levelMax });
    if (needed !== null)
      return refuse(
        'PROTOCOL_MISMATCH',
        `cluster "${own}" has feature level ${versionOf(this.level)}, which ${name} does not support; run ${needed} there`,
      );
    const id = memberId(name, incarnation);
    const present = membersOf(committed.membership).filter((each) => nameOf(each) === name);
    if (present.includes(id)) return { type: 'admitted', genesis, ...committed };
    if (core !== null && present.some((each) => core.loop.view.linkTo(each) !== null))
      return refuse(
        'INCARNATION_FENCED',
        `${name} is already running as the member, using another data directory`,
      );
    if (memberSince !== null && committed.index > memberSince)
      return refuse('EPOCH_FENCED', `this data directory is no longer a member of cluster "${own}"`);
    // Only the leader can add nodes, so a follower refers members and invited nodes to the leader. Any other node may
    // lack the leader's address, so the follower itself replies with instructions for adding that node.
    const isKnown = memberSince !== null || namesIn(committed.membership).has(name);
    if (!isLeading(core)) return isKnown ? this.#sendToLeader(core) : refuse('WRONG_NODE', notLetIn(name));
    const replaces = question.replaces === null ? null : memberId(name, question.replaces);
    const next = admissionOf({ id, address, replaces }, this.#situation(core));
    if (typeof next === 'string') return refuse('WRONG_NODE', next);
    post(core, next);
    return refuse('WRONG_NODE', `${name} is being added`);
  }

  #sendToLeader(core: ChangingCore | null): PeerMessage {
    const leader = core?.raft.status().leader ?? null;
    if (leader !== null) return refuse('NO_QUORUM', `only the leader ${nameOf(leader)} can add nodes`);
    const { id: self, dataDir, clusterName } = this.#settings;
    const peers = this.list(null)
      .members.map(({ id, peer }) => `${id}=${peer}`)
      .join();
    return refuse(
      'UNAVAILABLE',
      `${self} has data but no leader: a majority of ${this.voters.map(nameOf).join(', ')} has to run with its former data. ` +
        `If that data is lost, make a new cluster from what is left: from the node with the highest revision in quorate status. ` +
        `If that is ${self}: stop all nodes, and run on ${self}: ` +
        `quorate snapshot save rescued.snapshot --data ${dataDir} && quorate snapshot restore rescued.snapshot --peers ${peers} ` +
        `--cluster ${clusterName} --output ${dataDir}.restored; then put each folder in ${dataDir}.restored in place of the data ` +
        'directory of its node, and start all nodes as usual',
    );
  }

  /**
   * Returns all addresses to try for a node: from the log, from the settings, and from the node's own join request.
   * After the node has moved, some of these addresses are outdated.
   */
  #addressesOf(name: string): readonly PeerAddress[] {
    const records = this.#records.filter(({ id }) => nameOf(id) === name).map(({ address }) => address);
    const settings = this.#settings.peers
      .filter(({ id }) => id === name)
      .map(({ address }) => formatEndpoint(address));
    const found = new Set([
      ...records,
      ...settings,
      ...this.#moved.addressesOf(name),
      this.#greeters.get(name) ?? '',
    ]);
    found.delete('');
    return [...found].map((address) => ({ id: name, address: parseEndpoint(address) }));
  }

  get #records(): readonly MemberRecord[] {
    const { replaces } = this.#directory.identity;
    return [...this.#memberships.flatMap(({ roster }) => roster ?? []), ...(replaces?.roster ?? [])];
  }

  /** Returns a member's peer address from the roster, or else from the settings; '' if the address is unknown. */
  #whereIs(id: MemberId): string {
    const record = this.#records.find((each) => each.id === id);
    if (record !== undefined) return record.address;
    const settings = this.#settings.peers.find((each) => each.id === nameOf(id));
    return settings === undefined ? '' : formatEndpoint(settings.address);
  }
}

function isLeading(core: ChangingCore | null): core is ChangingCore {
  return core?.loop.view.isLeader === true;
}

function post(core: ChangingCore, membership: Membership | null): void {
  if (membership !== null) core.post({ type: 'reconfigure', membership });
}

/** Checks an address before it is written to the log, because any process that reaches the peer port can send one. */
function isAddress(text: string): boolean {
  const parsed = addressKind.parse(text);
  const isPlain = parsed.ok && addressKind.show(parsed.value) === text && text.length <= ADDRESS_BYTES_MAX;
  // `node.1` looks like a host name, but is not valid in a URL, so opening a WebSocket to it throws. With that address
  // in the log, every node that dials it would fail at each start.
  return isPlain && URL.canParse(`ws://${text}`);
}

/** Returns the member list that is shown before the cluster is founded: the peers in the settings. */
export function listOf({ peers }: NodeSettings): MemberList {
  const members = peers.map(
    ({ id, address }): MemberFacts => ({ id, member: null, peer: formatEndpoint(address), role: 'voter' }),
  );
  return { members, invited: [] };
}

/** A joint membership is half of a change: the new voters still count as learners, and the former ones as voters. */
function roleOf(id: MemberId, { voters, outgoing }: Membership): MemberFacts['role'] {
  if (!(outgoing.length === 0 ? voters : outgoing).includes(id)) return 'learner';
  return voters.some((voter) => nameOf(voter) === nameOf(id)) ? 'voter' : 'leaving';
}

function refuse(code: ErrorCode, message: string): PeerMessage {
  return { type: 'refuse', code, message };
}
