/**
 * The replay checker's own minimal implementation of client sessions; it shares no code with src/kv. It decides which
 * requests in the log take effect, and which are duplicates or arrive after their session has ended. The only limit
 * that it models is the number of sessions. It is told when a session had no room for another reply.
 */
import type { CommittedEntry } from '../history/history.ts';
import type { Request } from '../../../kv/contract/request.ts';

interface Session {
  readonly caller: string;
  readonly ttlMs: number;
  deadlineMs: number;
  acknowledgedThrough: number;
  /**
   * The sequence numbers of writes that must not be applied any more. Either the write was already applied, or a
   * `resolve` request (a client's query for the outcome) was answered with "never applied".
   */
  readonly settled: Set<number>;
}

type Place = Pick<CommittedEntry, 'index' | 'term'>;

/** Whether the request at this position of the log was refused with TOO_MANY_UNACKNOWLEDGED. */
export type HadNoRoom = (index: number, ordinal: number) => boolean;

export class SessionReplay {
  readonly #sessions = new Map<bigint, Session>();
  readonly #sessionsMax: number;
  readonly #hadNoRoom: HadNoRoom;
  #timeMs = 0;

  constructor(sessionsMax: number, hadNoRoom: HadNoRoom) {
    this.#hadNoRoom = hadNoRoom;
    this.#sessionsMax = sessionsMax;
  }

  /**
   * Returns true if the request must be executed on the store. Returns false for a duplicate, and for a request whose
   * session has ended. Also returns false for a session operation, which this method applies itself.
   */
  isDone(request: Request, place: Place, ordinal: number): boolean {
    if (this.#keeps(request, place, ordinal)) return false;
    return request.session === 0n || this.#isDue(request, this.#hadNoRoom(place.index, ordinal));
  }

  entryBegins(clusterTimeMs: number): void {
    this.#timeMs = Math.max(this.#timeMs, clusterTimeMs);
  }

  #isDue({ session: id, sequence, acknowledgedThrough, caller }: Request, hadNoRoom: boolean): boolean {
    const session = this.#owned(id, caller);
    if (session === undefined) return false;
    const through = Math.min(acknowledgedThrough, sequence - 1);
    session.acknowledgedThrough = Math.max(session.acknowledgedThrough, through);
    if (sequence <= session.acknowledgedThrough || session.settled.has(sequence)) return false;
    // There is always room for the oldest request; otherwise its client could never continue.
    if (hadNoRoom && sequence > session.acknowledgedThrough + 1) return false;
    session.settled.add(sequence);
    return true;
  }

  /**
   * Returns the session if it exists and belongs to the client identity `caller`. Unauthenticated clients, which are
   * identified only by address, may use each other's sessions. Nodes may use every session.
   */
  #owned(id: bigint, caller: string): Session | undefined {
    const session = this.#sessions.get(id);
    const owner = session?.caller;
    const isOwn = caller === owner || caller === 'node' || [caller, owner].every(isAddress);
    return isOwn ? session : undefined;
  }

  /**
   * Whether the client identity `caller` may open another session. The number of sessions that it owns must be less
   * than the number of free session slots in the cluster.
   */
  #hasRoom(caller: string): boolean {
    const own = [...this.#sessions.values()].filter((session) => session.caller === caller).length;
    return own < this.#sessionsMax - this.#sessions.size;
  }

  /** If the request is a session operation, applies it and returns true. Otherwise returns false. */
  #keeps({ operation, caller }: Request, { index, term }: Place, ordinal: number): boolean {
    switch (operation.type) {
      case 'sessionOpen': {
        const { ttlMs } = operation;
        const deadlineMs = this.#timeMs + ttlMs;
        const id = ((BigInt(index) << 20n) + BigInt(ordinal)) ^ (operation.secret ?? 0n);
        if (!this.#hasRoom(caller)) return true;
        this.#sessions.set(id, { caller, ttlMs, deadlineMs, acknowledgedThrough: 0, settled: new Set() });
        return true;
      }
      case 'sessionRenew':
        for (const id of operation.ids) {
          const session = this.#owned(id, caller);
          if (session !== undefined) session.deadlineMs = this.#timeMs + session.ttlMs;
        }
        return true;
      case 'sessionClose':
        if (this.#owned(operation.id, caller) !== undefined) this.#sessions.delete(operation.id);
        return true;
      case 'sessionExpire':
        for (const id of operation.term === term ? operation.ids : []) {
          if ((this.#sessions.get(id)?.deadlineMs ?? Infinity) <= this.#timeMs) this.#sessions.delete(id);
        }
        return true;
      case 'resolve': {
        const session = this.#owned(operation.session, caller);
        if (this.#hadNoRoom(index, ordinal)) return true;
        if (session !== undefined && operation.sequence > session.acknowledgedThrough) {
          session.settled.add(operation.sequence);
        }
        return true;
      }
      case 'put':
      case 'delete':
      case 'increment':
      case 'compact':
      case 'txn':
      case 'leaseGrant':
      case 'leaseRenew':
      case 'leaseRevoke':
      case 'leaseExpire':
      case 'fenceSet':
      case 'fenceRemove':
        return false;
    }
  }
}

function isAddress(caller: string | undefined): boolean {
  return caller?.startsWith('address:') === true;
}
