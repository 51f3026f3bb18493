/** The rows of the health checks. Their handlers ignore unknown parameters, as those of etcd do. */
import * as v from 'valibot';
import { fields } from './json.ts';
import { flag, text, duration } from './params.ts';
import { route } from './route.ts';

const verbose = flag('lists the checks');
const maxLagMs = v.optional(duration("fails if the node's staleness exceeds this", 0));

export const PROBE_ROUTES = {
  live: route({
    method: 'GET',
    path: '/livez',
    permission: 'none',
    to: 'node',
    about: '200 while the process is responsive',
    params: { verbose },
    response: 'text/plain',
    isRaw: true,
  }),
  started: route({
    method: 'GET',
    path: '/startupz',
    permission: 'none',
    to: 'node',
    about: '200 once the node has joined its cluster and opened its log',
    params: {},
    response: 'text/plain',
    isRaw: true,
  }),
  ready: route({
    method: 'GET',
    path: '/readyz',
    permission: 'none',
    to: 'node',
    about: '200 while the node has a leader, is caught up, and is a committed voter or replica',
    params: { maxLagMs, verbose, exclude: v.optional(text('a check to exclude')) },
    response: 'text/plain',
    isRaw: true,
  }),
  readyCheck: route({
    method: 'GET',
    path: '/readyz/CHECK',
    permission: 'none',
    to: 'node',
    about: 'runs one of the checks listed by ?verbose',
    params: { maxLagMs, verbose },
    response: 'text/plain',
    isRaw: true,
  }),
  leads: route({
    method: 'GET',
    path: '/leader',
    permission: 'none',
    to: 'node',
    about: '200 on the leader only',
    params: {},
    response: 'text/plain',
    isRaw: true,
  }),
  health: route({
    method: 'GET',
    path: '/health',
    permission: 'none',
    to: 'node',
    about: 'readiness as JSON, for etcd clients',
    params: {
      serializable: v.optional(text('if `true`, passes without a leader')),
      exclude: v.optional(text('an alarm to exclude: `NOSPACE` or `CORRUPT`')),
    },
    response: fields({ health: v.string(), reason: v.string() }),
    isRaw: true,
  }),
  version: route({
    method: 'GET',
    path: '/version',
    permission: 'none',
    to: 'node',
    about: 'the etcd API version; the JSON gateway is at /v3/',
    params: {},
    response: fields({ etcdserver: v.string(), etcdcluster: v.string() }),
    isRaw: true,
  }),
};
