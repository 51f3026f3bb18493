import { knownClusterTimeOf } from '../contract/active-runtime.ts';
import type { RouteHandler } from './handler.ts';

/**
 * Says how long ago each revision was created, at least and at most; null if this node does not know. Outages
 * do not count.
 */
export const handleRevisionAges: RouteHandler<'ages'> = ({ revisions }, { admin }) => {
  const runtime = admin.node.current.serving;
  const nowMs = runtime === null ? 0 : knownClusterTimeOf(runtime);
  return {
    ages: revisions.split(',').map((revision) => {
      const period = runtime?.machine.periodOf(Number(revision)) ?? null;
      return period && { minMs: nowMs - period.untilMs, maxMs: nowMs - period.fromMs };
    }),
    // Without a leader, the rest of the cluster may have moved on.
    clusterTimeMs: (runtime?.loop.view.leader ?? null) === null ? null : nowMs,
  };
};
