/** Connects to another node over WebSocket. */
import type { ConnectionOptions } from 'node:tls';
import { WebSocket } from 'ws';

import { systemClock } from '../../base/system-clock.ts';
import { DnsLookupQueue } from '../../network/dns-lookup-queue.ts';
import { PEER_SUBPROTOCOL } from '../../wire/http/handshake.ts';
import { type Endpoint, formatEndpoint } from '../../wire/names/endpoints.ts';
import type { DialedSocket, DialPeer } from './frame-socket.ts';
import { systemLookup } from './system-lookup.ts';
import { socketLimits, zeroMask } from './websocket-options.ts';

/** One instance for the whole process, because all look-ups share the threads of Node.js. */
const { lookup } = new DnsLookupQueue({
  lookup: systemLookup,
  now: () => systemClock.now(),
  queueMicrotask: (task) => queueMicrotask(task),
});

export const dialWebSocket: DialPeer = (address, maxFrameBytes) => dial('ws', address, maxFrameBytes, {});

/** Opens a WebSocket to a peer port. The `tls` options apply only to the scheme `wss`. */
export function dial(
  scheme: 'ws' | 'wss',
  address: Endpoint,
  maxFrameBytes: number,
  tls: ConnectionOptions,
): DialedSocket {
  const connection: ConnectionOptions = { ...tls, lookup };
  return new WebSocket(`${scheme}://${formatEndpoint(address)}/`, PEER_SUBPROTOCOL, {
    ...connection,
    ...socketLimits(maxFrameBytes),
    generateMask: zeroMask,
    finishRequest: (request, socket) => {
      const advanced = (): void => void socket.emit('connected');
      request.once('socket', (stream) => {
        Object.assign(socket, { stream });
        stream.once('connect', advanced).once('secureConnect', advanced);
      });
      request.end();
    },
  });
}
