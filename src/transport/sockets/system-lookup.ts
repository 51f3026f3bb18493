/**
 * Looks up the names of peers, also while two names without an answer hold both look-up threads of Node.js. A node that
 * starts has no last addresses to fall back on, and would otherwise reach no peer until the resolver gives up. The
 * program `getent` asks the same name service in a process of its own.
 */
import { execFile } from 'node:child_process';
import dns from 'node:dns';
import { isIP } from 'node:net';
import type { NameService } from '../../wire/names/name-lookups.ts';
import { systemClock } from './clock.ts';

type Lookup = NameService['lookup'];

/** Half of the thread pool of Node.js, unless UV_THREADPOOL_SIZE enlarges that. */
const THREADS = 2;
/** A look-up waits for a thread this many times before it starts a process. */
const WAITS_MAX = 10;
const WAIT_MS = 50;
const PROCESS_MS_MAX = 60_000;

let busyThreads = 0;

export function systemLookup(...request: Parameters<Lookup>): void {
  const attempt = (waits: number): void => {
    if (busyThreads < THREADS) inThread(...request);
    else if (waits < WAITS_MAX) systemClock.schedule(WAIT_MS, () => attempt(waits + 1));
    else inProcess(...request);
  };
  attempt(0);
}

function inThread(...[host, options, answer]: Parameters<Lookup>): void {
  busyThreads += 1;
  dns.lookup(host, options, (error, addresses) => {
    busyThreads -= 1;
    answer(error, addresses);
  });
}

function inProcess(...[host, options, answer]: Parameters<Lookup>): void {
  // `getent` would take such a name for an option.
  if (host.startsWith('-')) return inThread(host, options, answer);
  try {
    execFile('getent', ['ahosts', host], { timeout: PROCESS_MS_MAX }, (error, lines) => {
      // An error code that is a text means that the program could not be started. macOS and Windows do not have it.
      if (typeof error?.code === 'string') return inThread(host, options, answer);
      const found = new Set(lines.match(/^\S+/gmu)?.filter((address) => isIP(address) !== 0));
      const addresses = Array.from(found, (address) => ({ address, family: isIP(address) }));
      answer(addresses.length > 0 ? null : noAddress(host), addresses);
    });
  } catch {
    // Some failures to start a program are thrown, such as a lack of memory or of the permission.
    inThread(host, options, answer);
  }
}

/** `getent` does not tell an unknown name from a failure of the name service, so this error allows both. */
function noAddress(host: string): Error {
  return Object.assign(new Error(`no address was found for ${host}`), { code: 'EAI_AGAIN' });
}
