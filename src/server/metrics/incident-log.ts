/** Keeps recent incidents. admin/incidents.ts describes their kinds. */

import {
  INCIDENT_THRESHOLD_MS,
  INCIDENT_WINDOW_MS,
  type IncidentKind,
  type Incidents,
  WIPE_WINDOW_MS,
} from '../../admin/incidents.ts';
import type { Millis } from '../../base/clock.ts';

const SECOND_MS = 1_000;
/** A count stops here. It allows one incident in each second of the window. */
const MAX_COUNT = INCIDENT_WINDOW_MS / SECOND_MS;

interface Details {
  readonly peer?: string;
  readonly lastedMs?: Millis;
}

interface Series extends Pick<Incidents, 'kind' | 'peer'> {
  readonly incidents: { readonly at: Millis; lastedMs: Millis }[];
}

export class IncidentLog {
  /** Only members are peers, so the number of series is bounded. */
  readonly #series = new Map<string, Series>();

  record(kind: IncidentKind, at: Millis, { peer, lastedMs = 0 }: Details = {}): void {
    const { incidents } = this.#seriesOf(kind, peer);
    if (incidents.push({ at, lastedMs }) > MAX_COUNT) incidents.shift();
  }

  /** Records at most one incident a second, and none that was shorter than `INCIDENT_THRESHOLD_MS`. */
  recordSecond(kind: IncidentKind, at: Millis, details: Details = {}): void {
    if ((details.lastedMs ?? INCIDENT_THRESHOLD_MS) < INCIDENT_THRESHOLD_MS) return;
    const last = this.#seriesOf(kind, details.peer).incidents.at(-1);
    if (last === undefined || at - last.at >= SECOND_MS) this.record(kind, at, details);
    else last.lastedMs = Math.max(last.lastedMs, details.lastedMs ?? 0);
  }

  #seriesOf(kind: IncidentKind, peer: string | null = null): Series {
    const key = `${kind} ${peer ?? ''}`;
    return this.#series.getOrInsertComputed(key, () => ({ kind, peer, incidents: [] }));
  }

  /** Leaves out times in the future, which come from a wall clock that was wrong. */
  summarize(now: Millis): readonly Incidents[] {
    return [...this.#series.values()].flatMap(({ kind, peer, incidents }) => {
      const windowMs = kind === 'wipe' ? WIPE_WINDOW_MS : INCIDENT_WINDOW_MS;
      const recent = incidents.filter(({ at }) => at <= now && now - at < windowMs);
      if (recent.length === 0) return [];
      const longestMs = Math.max(...recent.map(({ lastedMs }) => lastedMs)) || null;
      const lastMsAgo = now - Math.max(...recent.map(({ at }) => at));
      return { kind, peer, count: recent.length, longestMs, lastMsAgo };
    });
  }
}
