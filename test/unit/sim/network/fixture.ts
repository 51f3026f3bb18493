/** Two hosts and a listener, with the received messages. */

import { RandomSource } from '../../../../src/base/seeded-random.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../../src/wire/messages/peer-codec.ts';
import { asMemberId } from '../../../../src/wire/names/member-id.ts';
import { Kernel } from '../../../simulator/kernel/kernel.ts';
import { TraceHash } from '../../../simulator/kernel/trace-hash.ts';
import type { ListeningPort } from '../../../simulator/network/network.ts';
import { Network } from '../../../simulator/network/network.ts';
import { NetworkConditions } from '../../../simulator/network/network-conditions.ts';
import type { SimulatedSocket } from '../../../simulator/network/simulated-socket.ts';

export class Resident {
  readonly host: string;
  isAlive = true;

  constructor(host: string) {
    this.host = host;
  }

  run(task: () => void): void {
    if (this.isAlive) task();
  }
}

export class NetworkFixture {
  readonly kernel = new Kernel();
  readonly conditions = new NetworkConditions(new RandomSource(5));
  readonly network = new Network({
    kernel: this.kernel,
    conditions: this.conditions,
    trace: new TraceHash(),
  });
  readonly a = new Resident('a');
  b = new Resident('b');
  /** Everything that has arrived at b, in order: the text of frames, `open` and `close`. */
  readonly heardByB: string[] = [];
  readonly heardByA: string[] = [];
  atB: SimulatedSocket | null = null;
  readonly #kind: ListeningPort['kind'];

  constructor(kind: ListeningPort['kind'] = 'client') {
    this.#kind = kind;
    this.listen();
  }

  listen(): void {
    this.network.listen(
      { host: 'b', port: 1 },
      {
        owner: this.b,
        kind: this.#kind,
        accept: (socket) => {
          this.atB = socket;
          hearInto(socket, this.heardByB);
        },
      },
    );
  }

  dial(): SimulatedSocket {
    const socket = this.network.dial(this.a, { host: 'b', port: 1 });
    hearInto(socket, this.heardByA);
    return socket;
  }

  /** Returns an open connection, as seen from a. */
  async connected(): Promise<SimulatedSocket> {
    const socket = this.dial();
    await this.pass(50);
    return socket;
  }

  /** Returns the same between peers, on which messages can be repeated. */
  async greeted(): Promise<SimulatedSocket> {
    const socket = await this.connected();
    socket.send(PING);
    socket.send(PING);
    await this.pass(50);
    return socket;
  }

  async pass(ms: number): Promise<void> {
    await this.kernel.run(this.kernel.now() + ms);
  }
}

function hearInto(socket: SimulatedSocket, heard: string[]): void {
  socket.on('open', () => heard.push('open'));
  socket.on('close', () => heard.push('close'));
  socket.on('message', (data) => heard.push(textOf(data)));
  socket.on('error', (error) => heard.push(error.message));
}

function textOf(data: unknown): string {
  if (!(data instanceof Uint8Array)) return 'no bytes';
  const decoded = decodePeerFrame(data, { maxFrameBytes: 1_000_000 });
  if (!decoded.ok) return Buffer.from(data).toString();
  return decoded.value
    .map((each) => (each.type === 'raft' ? `term ${each.message.term}` : each.type))
    .join(', ');
}

export function frame(text: string): Uint8Array {
  return Buffer.from(text);
}

/** A raft message that is identified by its term. */
export function raftFrame(term: number): Uint8Array {
  const from = asMemberId('a');
  const to = asMemberId('b');
  return encodePeerMessages([
    { type: 'raft', message: { type: 'voteResponse', from, to, term, granted: true, clusterTime: null } },
  ]);
}

export const PING = encodePeerMessages([{ type: 'ping' }]);
