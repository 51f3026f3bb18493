/** Looks up the host names of nodes, for all connections of this process. Works only in Node.js. */
import dns from 'node:dns';
import { performance } from 'node:perf_hooks';

import { DnsLookupQueue } from '../../network/dns-lookup-queue.ts';

export const { lookup } = new DnsLookupQueue({
  // Read `dns.lookup` at each call, as `net.connect` does: applications replace it for caching and tracing.
  lookup: (host, options, response) => dns.lookup(host, options, response),
  now: () => performance.now(),
  queueMicrotask: (task) => queueMicrotask(task),
});
