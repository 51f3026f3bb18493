/** Supplies the SDK's platform functions (requests/platform.ts) in Node.js. */
import { hostname } from 'node:os';
import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';
import { runInNewContext } from 'node:vm';

import type { OpenSocket, Platform } from '../requests/platform.ts';
import { createBasePlatform, offeredSubprotocols } from '../requests/platform.ts';
import { loadCertificates } from './certificate-cache.ts';
import { plainHandshakes, tlsHandshakes } from './handshake-limits.ts';
import { trace } from './tracing.ts';
import { transactScope } from './transact-scope.ts';
import { openWebSocket } from './websocket.ts';

const openSocket: OpenSocket = (url, subprotocol, events, credentials = null) => {
  const subprotocols = offeredSubprotocols(subprotocol, credentials);
  const tls =
    credentials === null || credentials.tls === null ? null : loadCertificates(credentials, credentials.tls);
  const handshakes = tls === null ? plainHandshakes : tlsHandshakes;
  return handshakes.open(credentials ?? events, url, events, (queued) =>
    openWebSocket(url, subprotocols, queued, tls ?? {}),
  );
};

export const nodejsPlatform: Platform = {
  ...createBasePlatform({ performance, setTimeout, clearTimeout }),
  // The `Date` of a new context is real even if an application's test has faked the global one before it
  // loads the SDK.
  wallNow: runInNewContext('Date.now'),
  openSocket,
  // The end of a turn serves all calls and listeners, whichever call has asked for it.
  endOfTurn: (run) => transactScope.exit(() => setImmediate(run)),
  transactScope,
  label: () => `${hostname()} pid ${process.pid}`,
  warn: (warning) => transactScope.exit(() => emitWarning(warning)),
  trace,
};

/** Node.js rejects an error from another realm, such as Jest's sandbox. It then gets only the text. */
function emitWarning(warning: Error): void {
  try {
    process.emitWarning(warning);
  } catch {
    process.emitWarning(warning.message, warning.name);
  }
}
