/**
 * Exchanges `peerStatus` messages with the node at one address, on a short-lived connection. Unlike a join
 * request, an exchange ends by itself and changes no membership, and nodes of any cluster respond to it.
 */

import type { Cancel } from '../../base/clock.ts';
import { systemClock } from '../../base/system-clock.ts';
import { errorFromTlsFailure, TLS_REQUIRED, TLS_UNSUPPORTED } from '../../network/tls-failures.ts';
import { isBytes } from '../../wire/bytes/is-bytes.ts';
import { decodePeerFrame, encodePeerMessages } from '../../wire/messages/peer-codec.ts';
import type { PeerStatus } from '../../wire/messages/peer-protocol.ts';
import { dialWebSocket } from '../sockets/dial-socket.ts';
import type { DialedSocket } from '../sockets/frame-socket.ts';
import type { PeerEndpoint, PeerLinksOptions } from './peer-links-types.ts';

/**
 * A node has 2 s to respond. Each tick adds an attempt. Ticks are counted, so a pause of this process costs
 * only one.
 */
const TICKS = 5;
const TICK_MS = 400;
/** After this many refused connections the exchange ends early. */
const MAX_REJECTIONS = 3;

/**
 * `busy`: a node runs there, but sends no status. It may still be opening its data directory, reject this
 * node's certificate, or differ in its use of TLS.
 */
export type PeerStatusOutcome = PeerStatus | 'busy' | 'silent';

/** Calls `done` once and never synchronously, unless the exchange is cancelled before. */
export function exchangePeerStatus(
  options: Pick<PeerLinksOptions, 'clock' | 'dial' | 'maxFrameBytes'>,
  { id, address }: PeerEndpoint,
  own: PeerStatus,
  done: (outcome: PeerStatusOutcome) => void,
): Cancel {
  const { clock = systemClock, dial = dialWebSocket, maxFrameBytes } = options;
  const sockets = new Set<DialedSocket>();
  let cancelTick: Cancel | null = null;
  let unanswered: 'busy' | 'silent' = 'silent';
  let rejections = 0;
  const cancel = (): void => {
    cancelTick?.();
    for (const socket of sockets) if (sockets.delete(socket)) socket.terminate();
  };
  const finish = (outcome: PeerStatusOutcome): void => {
    cancel();
    done(outcome);
  };
  const attempt = ({ isPlaintextProbe = false } = {}): void => {
    const socket = (isPlaintextProbe ? dialWebSocket : dial)(address, maxFrameBytes, id);
    let isOpen = false;
    const onEnd = (): void => {
      if (!sockets.delete(socket)) return;
      socket.terminate();
      if (isOpen) return;
      rejections += 1;
      if (rejections < MAX_REJECTIONS) attempt();
      else if (sockets.size === 0) finish('silent');
    };
    sockets.add(socket);
    socket.on('error', (error) => {
      // Any plaintext server fails a TLS handshake, but only a node accepts the peer protocol.
      if (
        sockets.has(socket) &&
        !isPlaintextProbe &&
        errorFromTlsFailure(error)?.message === TLS_UNSUPPORTED
      ) {
        attempt({ isPlaintextProbe: true });
      }
      onEnd();
    });
    socket.on('close', onEnd);
    socket.on('unexpected-response', (_request, { statusCode, statusMessage }) => {
      // A node that rejects this node's certificate, or its lack of TLS, runs.
      if ((statusCode === 401 || statusMessage === TLS_REQUIRED) && sockets.has(socket)) finish('busy');
      else onEnd();
    });
    socket.on('open', () => {
      if (!sockets.has(socket)) return;
      // Without TLS, this node must neither reveal its status nor trust the peer's.
      if (isPlaintextProbe) return finish('busy');
      isOpen = true;
      unanswered = 'busy';
      socket.send(encodePeerMessages([own]));
    });
    socket.on('message', (data) => {
      if (!sockets.has(socket)) return;
      const decoded = isBytes(data) ? decodePeerFrame(data, options) : null;
      const [message] = decoded?.ok === true ? decoded.value : [];
      finish(message?.type === 'peerStatus' ? message : 'busy');
    });
  };
  const tick = (left: number): void => {
    if (left === 0) return finish(unanswered);
    cancelTick = clock.schedule(TICK_MS, () => tick(left - 1));
    attempt();
  };
  tick(TICKS);
  return cancel;
}
