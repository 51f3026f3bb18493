/** The platform of browsers, which uses their built-in WebSocket. */
import type { OpenSocket, Platform } from './requests/platform.ts';
import { createBasePlatform, offeredSubprotocols } from './requests/platform.ts';

/** The subset of the browser's WebSocket class that this file uses. */
declare class WebSocket {
  constructor(url: string, protocols: string[]);
  binaryType: 'arraybuffer' | 'blob';
  addEventListener(type: 'open' | 'error', listener: () => void): void;
  addEventListener(type: 'message', listener: (event: { readonly data: unknown }) => void): void;
  addEventListener(
    type: 'close',
    listener: (event: { readonly code: number; readonly reason: string }) => void,
  ): void;
  send(data: Uint8Array): void;
  close(): void;
}

/**
 * A node closes the WebSocket with this code to reject credentials. A browser would hide HTTP 401 from the
 * page.
 */
const UNAUTHORIZED = 3000;

const openSocket: OpenSocket = (url, subprotocol, events, credentials = null) => {
  const socket = new WebSocket(url, offeredSubprotocols(subprotocol, credentials));
  socket.binaryType = 'arraybuffer';
  // A browser tells a page nothing about a failed handshake, so the message can only list the usual causes.
  let fallback =
    'the WebSocket handshake failed: the node is down, rejects this origin, or a proxy is in the way';
  socket.addEventListener('open', () => {
    fallback = 'the connection was closed';
    events.opened();
  });
  socket.addEventListener('message', ({ data }) => {
    if (isBuffer(data)) events.frame(new Uint8Array(data));
    else events.malformed('unexpected text frame');
  });
  // Errors are ignored: a `close` event always follows, and the error event carries no reason. The listener
  // is needed because some WebSocket polyfills throw without one.
  socket.addEventListener('error', () => {});
  socket.addEventListener('close', ({ code, reason }) => {
    const why = reason === '' ? `${fallback} (${code})` : reason;
    events.closed(why, code === UNAUTHORIZED ? 'UNAUTHENTICATED' : 'UNAVAILABLE');
  });
  return {
    send: (frame) => socket.send(frame),
    close: () => socket.close(),
  };
};

/**
 * Whether `data` is an ArrayBuffer. Unlike `instanceof`, this also works for a buffer from another JavaScript
 * realm, which occurs in simulated browsers.
 */
function isBuffer(data: unknown): data is ArrayBuffer {
  return Object.prototype.toString.call(data) === '[object ArrayBuffer]';
}

const { clearTimeout, performance, queueMicrotask, setTimeout } = globalThis;
export const browserPlatform: Platform = {
  ...createBasePlatform({ clearTimeout, performance, setTimeout }),
  openSocket,
  endOfTurn: (run) => queueMicrotask(run),
  // oxlint-disable-next-line no-console -- a page has no other channel for warnings
  warn: (warning) => console.warn(warning),
};
