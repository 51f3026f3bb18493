/** The rows of the health checks. Their handlers ignore unknown parameters, as those of etcd do. */
import * as v from 'valibot';

import { fields } from './json.ts';
import { duration, flag, text } from './params.ts';
import { route } from './route.ts';

/** A probe needs no credentials, and describes the node that receives it. */
const PROBE = { method: 'GET', permission: 'none', to: 'node', isRaw: true } as const;

const verbose = flag('lists the checks');
const maxLagMs = v.optional(duration("fails if the node's staleness exceeds this", 0));

export const PROBE_ROUTES = {
  live: route({
    ...PROBE,
    path: '/livez',
    about: '200 while the process is responsive',
    params: { verbose },
    response: 'text/plain',
  }),
  started: route({
    ...PROBE,
    path: '/startupz',
    about: '200 once the node has joined its cluster and opened its log',
    params: {},
    response: 'text/plain',
  }),
  ready: route({
    ...PROBE,
    path: '/readyz',
    about: '200 while the node has a leader, is caught up, and is a committed voter or replica',
    params: { maxLagMs, verbose, exclude: v.optional(text('a check to exclude')) },
    response: 'text/plain',
  }),
  readyCheck: route({
    ...PROBE,
    path: '/readyz/CHECK',
    about: 'runs one of the checks listed by ?verbose',
    params: { maxLagMs, verbose },
    response: 'text/plain',
  }),
  leads: route({
    ...PROBE,
    path: '/leader',
    about: '200 on the leader only',
    params: {},
    response: 'text/plain',
  }),
  health: route({
    ...PROBE,
    path: '/health',
    about: 'readiness as JSON, for etcd clients',
    params: {
      serializable: v.optional(text('if `true`, passes without a leader')),
      exclude: v.optional(text('an alarm to exclude: `NOSPACE` or `CORRUPT`')),
    },
    response: fields({ health: v.string(), reason: v.string() }),
  }),
  version: route({
    ...PROBE,
    path: '/version',
    about: 'the etcd API version; the JSON gateway is at /v3/',
    params: {},
    response: fields({ etcdserver: v.string(), etcdcluster: v.string() }),
  }),
};
