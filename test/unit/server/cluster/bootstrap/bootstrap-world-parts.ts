/** The parts of the simulation in bootstrap-world.ts: machines, connections and possible events. */
import type { BootstrapState } from '../../../../../src/server/cluster/bootstrap/bootstrap.ts';
import type { Genesis, PeerHello, PeerMessage } from '../../../../../src/wire/messages/peer-protocol.ts';

export interface Disk {
  incarnation: string;
  genesis: Genesis | null;
}

export interface Process {
  state: BootstrapState;
  announced: Genesis | null;
  /** The write in progress, or null. There is at most one. */
  storing: Genesis | null;
  readonly drawn: string;
  /** The links by peer id, as in the transport. */
  readonly slots: Map<string, End>;
}

/** One side of a connection, with the messages that are in transit to it. */
export interface End {
  readonly place: string;
  /** The machine at the other end. */
  readonly from: string;
  readonly dialed: string | null;
  readonly inbox: PeerMessage[];
  phase: 'greeting' | 'confirming' | 'up' | 'ended';
  hello: PeerHello | null;
  other: End | null;
}

export interface Place {
  readonly name: string;
  readonly id: string;
  readonly disk: Disk;
  process: Process | null;
}

export type Step =
  | { readonly type: 'start' | 'crash' | 'stored' | 'wipe' | 'init'; readonly place: string }
  /** A member of a cluster outside this world greets the node. */
  | { readonly type: 'greet'; readonly place: string }
  | { readonly type: 'crashWhileStoring'; readonly place: string }
  | { readonly type: 'dial'; readonly place: string; readonly to: string }
  | { readonly type: 'deliver' | 'notice'; readonly end: number };

/** Returns equal keys for two states of the simulation in which the same events are possible. */
export function worldKey(places: readonly Place[], ends: readonly End[]): string {
  const number = new Map(ends.map((end, index) => [end, index]));
  const connections = ends.map((end) => [
    end.place,
    end.dialed,
    end.inbox,
    end.phase,
    end.hello,
    end.other === null ? null : number.get(end.other),
  ]);
  const machines = places.map(({ disk, process }) => [
    disk,
    process === null
      ? null
      : [
          process.state.phase,
          process.state.phase === 'fresh'
            ? [process.state.knownMember, process.state.round, process.state.awaited]
            : null,
          [...process.state.linked.values()],
          process.storing,
          process.drawn,
          [...process.slots.values()].map((end) => number.get(end)),
        ],
  ]);
  return JSON.stringify([machines, connections]);
}
