import { HEALTHY } from '../../../../src/raft/contract/message.ts';
import type {
  DurableState,
  Entry,
  LogPosition,
  MemberId,
  Message,
  RaftStatus,
  Role,
  TermRun,
} from '../../../../src/raft/index.ts';
import { nodeId } from '../../../property/raft/ids.ts';
import type { Observation } from '../../../simulator/invariants/model/invariant.ts';

export const VOTERS: readonly MemberId[] = ['n1', 'n2', 'n3'].map(nodeId);

interface Written {
  readonly term?: number;
  readonly vote?: string;
  readonly cut?: number;
  readonly log?: string;
  readonly hint?: number;
  readonly seq?: number;
}

interface Turn {
  readonly role?: Role;
  readonly term: number;
  readonly vote?: string;
  readonly leader?: string;
  readonly last?: string;
  readonly committed?: number;
  readonly applied?: number;
}

/**
 * A short notation for observations. A log is written as `1@1 2@1=x 3@2`: index @ term = content. The content
 * is "same" if it does not matter.
 */
export class History {
  readonly observations: Observation[] = [];
  readonly #seqs = new Map<string, number>();

  starts(node: string, found: Omit<Written, 'cut' | 'seq'> = {}): this {
    return this.#starts(node, found, { index: 0, term: 0 });
  }

  /** The log begins after a snapshot from another node, which ends at the same position. */
  startsFromSnapshot(node: string, found: Omit<Written, 'cut' | 'seq'>): this {
    return this.#starts(node, found, position(found.log?.split(' ').at(-1) ?? '0@0'));
  }

  #starts(node: string, found: Omit<Written, 'cut' | 'seq'>, base: LogPosition): this {
    const entries = logOf(found.log ?? '');
    const last = entries[entries.length - 1];
    const terms: TermRun[] = [];
    for (const { index, term } of entries) {
      if (term !== terms.at(-1)?.term) terms.push({ from: index, term, id: 0 });
    }
    const recovered: DurableState = {
      hardState: { term: found.term ?? 0, votedFor: idOf(found.vote) },
      base,
      last: { index: last?.index ?? 0, term: last?.term ?? 0 },
      terms,
      memberships: [{ index: 0, membership: { voters: VOTERS, outgoing: [], learners: [] } }],
      commitHint: found.hint ?? 0,
    };
    this.#seqs.delete(node);
    return this.#add({ type: 'started', node: nodeId(node), recovered, entries });
  }

  opens(node: string, directory: string, cluster: string | null): this {
    return this.#add({ type: 'opened', node: nodeId(node), directory, cluster });
  }

  bootstraps(node: string, directory: string, cluster: string): this {
    return this.#add({ type: 'bootstrapped', node: nodeId(node), directory, cluster });
  }

  restores(node: string, last: string): this {
    return this.#add({ type: 'restored', node: nodeId(node), last: position(last), digest: '' });
  }

  reads(node: string, from: number, log: string): this {
    return this.#add({ type: 'read', node: nodeId(node), from, entries: logOf(log) });
  }

  exits(node: string): this {
    return this.#add({ type: 'ended', node: nodeId(node) });
  }

  writes(node: string, { term, vote, cut, log, hint, seq }: Written): this {
    const next = seq ?? (this.#seqs.get(node) ?? 0) + 1;
    this.#seqs.set(node, next);
    const write = {
      seq: next,
      hardState: term === undefined ? null : { term, votedFor: idOf(vote) },
      truncateFrom: cut ?? null,
      append: logOf(log ?? ''),
      commitHint: hint ?? 0,
    };
    return this.#add({ type: 'persist', node: nodeId(node), write });
  }

  syncs(node: string): this {
    return this.#add({ type: 'durable', node: nodeId(node), through: this.#seqs.get(node) ?? 0 });
  }

  /** Writes entries and makes them durable. */
  stores(node: string, written: Written): this {
    return this.writes(node, written).syncs(node);
  }

  turns(node: string, turn: Turn): this {
    return this.#add({ type: 'turned', node: nodeId(node), status: statusOf(node, turn) });
  }

  leads(node: string, term: number, turn: Omit<Turn, 'term' | 'role' | 'vote' | 'leader'> = {}): this {
    return this.turns(node, { role: 'leader', term, vote: node, leader: node, ...turn });
  }

  /** Stores the votes on two disks, and makes the node the leader. */
  elects(node: string, term: number, voter: string, turn: Parameters<History['leads']>[2] = {}): this {
    return this.stores(node, { term, vote: node })
      .stores(voter, { term, vote: node })
      .leads(node, term, turn);
  }

  asksVote(from: string, to: string, term: number, last = '0@0'): this {
    return this.#sends({
      type: 'vote',
      ...head(from, to, term),
      lastLog: position(last),
      reason: 'election',
    });
  }

  grantsVote(from: string, to: string, term: number): this {
    return this.#sends({ type: 'voteResponse', ...head(from, to, term), granted: true, clusterTime: null });
  }

  appends(
    from: string,
    to: string,
    term: number,
    body: { after?: string; log?: string; commit?: number },
  ): this {
    return this.#sends({
      type: 'append',
      ...head(from, to, term),
      prevLog: position(body.after ?? '0@0'),
      entries: logOf(body.log ?? ''),
      leaderCommit: body.commit ?? 0,
      readSeq: 0,
      sentAt: 0,
      clusterTimeMs: 0,
      quorumWriteLatencyMs: 0,
    });
  }

  acknowledges(from: string, to: string, term: number, match: number): this {
    const result = { accepted: true, matchIndex: match } as const;
    return this.#sends({
      type: 'appendResponse',
      health: HEALTHY,
      ...head(from, to, term),
      result,
      readSeq: 0,
      sentAt: 0,
    });
  }

  applies(node: string, entry: string, digest: string | null = null): this {
    for (const each of logOf(entry)) this.#add({ type: 'applied', node: nodeId(node), entry: each, digest });
    return this;
  }

  #sends(message: Message): this {
    return this.#add({ type: 'sent', node: message.from, message });
  }

  #add(observation: Observation): this {
    this.observations.push(observation);
    return this;
  }
}

function head(from: string, to: string, term: number): { from: MemberId; to: MemberId; term: number } {
  return { from: nodeId(from), to: nodeId(to), term };
}

function idOf(name: string | undefined): MemberId | null {
  return name === undefined ? null : nodeId(name);
}

function position(text: string): LogPosition {
  const [index, term] = text.split('@').map(Number);
  return { index: index ?? 0, term: term ?? 0 };
}

function logOf(text: string): Entry[] {
  if (text === '') return [];
  return text.split(' ').map((word) => {
    const [where = '', what = 'same'] = word.split('=');
    const [, voters, outgoing = ''] = /^voters:([^/]+)(?:\/(.+))?$/.exec(what) ?? [];
    if (voters === undefined) return { kind: 'command', ...position(where), data: Buffer.from(what) };
    const membership = { voters: idsOf(voters), outgoing: idsOf(outgoing), learners: [] };
    return { kind: 'membership', ...position(where), membership };
  });
}

function idsOf(names: string): readonly MemberId[] {
  return names.split(',').filter(Boolean).map(nodeId);
}

function statusOf(node: string, turn: Turn): RaftStatus {
  return {
    id: nodeId(node),
    role: turn.role ?? 'follower',
    term: turn.term,
    votedFor: idOf(turn.vote),
    leader: idOf(turn.leader),
    leaderHeardAt: 0,
    base: { index: 0, term: 0 },
    last: position(turn.last ?? '0@0'),
    durableIndex: 0,
    durableTerm: 0,
    commitIndex: turn.committed ?? 0,
    leaderCommit: turn.committed ?? 0,
    lastApplied: turn.applied ?? 0,
    membershipIndex: 0,
    membership: { voters: VOTERS, outgoing: [], learners: [] },
    tailFirst: 1,
    tailBytes: 0,
    writesInFlight: 0,
    uncommittedBytes: 0,
    readsPending: 0,
    transferTarget: null,
    mayReconfigure: false,
    peers: [],
    malformed: 0,
  };
}
