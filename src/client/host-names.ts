/** Looks up the host names of nodes, for all connections of this process. Works only in Node.js. */
import dns from 'node:dns';
import { performance } from 'node:perf_hooks';
import { NameLookups } from '../wire/names/name-lookups.ts';

export const { lookup } = new NameLookups({
  // Read `dns.lookup` at each call, as `net.connect` does: programs replace it for caching and tracing.
  lookup: (host, options, answer) => dns.lookup(host, options, answer),
  now: () => performance.now(),
  soon: (task) => queueMicrotask(task),
});
