import { WebSocket } from 'ws';

import { PEER_SUBPROTOCOL } from '../../../src/wire/http/handshake.ts';
import { decodePeerFrame, encodePeerMessages } from '../../../src/wire/messages/peer-codec.ts';
import type { PeerHello, PeerMessage } from '../../../src/wire/messages/peer-protocol.ts';
import { hello } from './hellos.ts';
import type { TestNode } from './test-node.ts';
import { until } from './test-node.ts';

/** A peer that only sends the test's messages and never answers by itself. */
export class FakePeer {
  readonly socket: WebSocket;
  readonly received: PeerMessage[] = [];
  closedWith: number | null = null;

  constructor(target: TestNode, headers: Readonly<Record<string, string>> = {}) {
    const { host, port } = target.listener.address;
    this.socket = new WebSocket(`ws://${host}:${port}`, PEER_SUBPROTOCOL, {
      perMessageDeflate: false,
      headers,
    });
    this.socket.on('error', () => {});
    this.socket.on('close', (code) => {
      this.closedWith = code;
    });
    this.socket.on('message', (data: Buffer) => {
      const frame = decodePeerFrame(data, { maxFrameBytes: Number.MAX_SAFE_INTEGER });
      if (!frame.ok) throw new Error(frame.reason);
      this.received.push(...frame.value);
    });
  }

  static async open(target: TestNode): Promise<FakePeer> {
    const peer = new FakePeer(target);
    await until('a connection', () => peer.socket.readyState === WebSocket.OPEN);
    return peer;
  }

  /** Completes the handshake as `id`, and waits until the target reports the link. */
  static async join(target: TestNode, id: string, change: Partial<PeerHello> = {}): Promise<FakePeer> {
    const ups = target.eventSummaries.filter((each) => each === `up ${id}`).length;
    const peer = await FakePeer.open(target);
    peer.send(hello(id, target.id, change));
    await until('its hello', () => peer.received.some(({ type }) => type === 'hello'));
    peer.send({ type: 'ping' });
    await until(
      `the link of ${id}`,
      () => target.eventSummaries.filter((each) => each === `up ${id}`).length > ups,
    );
    return peer;
  }

  send(...messages: readonly PeerMessage[]): void {
    this.socket.send(encodePeerMessages(messages));
  }

  get isClosed(): boolean {
    return this.closedWith !== null;
  }

  [Symbol.dispose](): void {
    this.socket.terminate();
  }
}
