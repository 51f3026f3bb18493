/**
 * Looks up the names of peers, also while two stalled look-ups hold both look-up threads of Node.js. A node
 * that starts has no last addresses to fall back on, and would otherwise reach no peer until the resolver
 * gives up. The command `getent` asks the same name service in a process of its own.
 */
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { isIP } from 'node:net';

import { systemClock } from '../../base/system-clock.ts';
import type { DnsResolver } from '../../network/dns-lookup-queue.ts';

type Lookup = DnsResolver['lookup'];

/** Half of the thread pool of Node.js, unless UV_THREADPOOL_SIZE enlarges that. */
const THREADS = 2;
/** A look-up waits for a thread this many times before it starts a process. */
const MAX_WAITS = 10;
const WAIT_MS = 50;
const MAX_PROCESS_MS = 60_000;

let busyThreads = 0;

export function systemLookup(...request: Parameters<Lookup>): void {
  const attempt = (waits: number): void => {
    if (busyThreads < THREADS) lookupInThread(...request);
    else if (waits < MAX_WAITS) systemClock.schedule(WAIT_MS, () => attempt(waits + 1));
    else lookupWithGetent(...request);
  };
  attempt(0);
}

function lookupInThread(...[host, options, callback]: Parameters<Lookup>): void {
  busyThreads += 1;
  dns.lookup(host, options, (error, addresses) => {
    busyThreads -= 1;
    callback(error, addresses);
  });
}

function lookupWithGetent(...[host, options, callback]: Parameters<Lookup>): void {
  // `getent` would take such a name for an option.
  if (host.startsWith('-')) return lookupInThread(host, options, callback);
  try {
    execFile('getent', ['ahosts', host], { timeout: MAX_PROCESS_MS }, (error, lines) => {
      // An error code that is a string means that the command could not be started. macOS and Windows do not
      // have it.
      if (typeof error?.code === 'string') return lookupInThread(host, options, callback);
      const found = new Set(lines.match(/^\S+/gmu)?.filter((address) => isIP(address) !== 0));
      const addresses = Array.from(found, (address) => ({ address, family: isIP(address) }));
      callback(addresses.length > 0 ? null : noAddressError(host), addresses);
    });
  } catch {
    // Some failures to start a command are thrown, such as a lack of memory or permission.
    lookupInThread(host, options, callback);
  }
}

/** `getent` does not tell an unknown name from a failure of the name service, so this error allows both. */
function noAddressError(host: string): Error {
  return Object.assign(new Error(`no address was found for ${host}`), { code: 'EAI_AGAIN' });
}
