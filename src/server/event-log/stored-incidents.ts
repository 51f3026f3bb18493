/** Finds the incidents that outlast a restart. Their times are milliseconds since 1970. */
import * as v from 'valibot';

import { INCIDENT_WINDOW_MS, type Incidents } from '../../admin/incidents.ts';
import type { EventLogRecord } from '../../kv/event-log/event-log-table.ts';
import type { NodeRun } from '../../storage/index.ts';
import { IncidentLog } from '../metrics/incident-log.ts';
import { parseEventDetails } from './event-log.ts';

/** A record without a duration is that of a start of the whole cluster, which may have been planned. */
const outageSchema = v.object({
  from: v.string(),
  fromTerm: v.number(),
  term: v.number(),
  servedMs: v.number(),
});

export function storedIncidents(
  failovers: readonly EventLogRecord[],
  restarts: NodeRun['restarts'],
  nowMs: number,
): readonly Incidents[] {
  const log = new IncidentLog();
  for (const { atMs, isAfterCrash } of restarts) {
    log.record('restart', atMs);
    if (isAfterCrash) log.record('crash', atMs);
  }
  // Several nodes may have recorded the same outage.
  const terms = new Set<number>();
  for (const record of failovers.filter(({ atMs }) => nowMs - atMs < INCIDENT_WINDOW_MS)) {
    const outage = parseEventDetails(record);
    if (!v.is(outageSchema, outage) || outage.term === outage.fromTerm || terms.has(outage.term)) continue;
    terms.add(outage.term);
    log.record('failover', record.atMs, { peer: outage.from, lastedMs: outage.servedMs });
  }
  return log.summarize(nowMs);
}
