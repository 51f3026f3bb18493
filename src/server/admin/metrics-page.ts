/** Builds the response to `GET /metrics`, and limits the work that frequent scrapes cause. */
import type { Millis } from '../../base/clock.ts';
import type { SenderIdentity } from '../../kv/contract/principal.ts';
import type { QueueDepths } from '../../kv/queues/queue-depths.ts';
import { knownClusterTimeOf } from '../contract/active-runtime.ts';
import { formatMetrics } from '../metrics/exposition.ts';
import { NodeMetrics } from '../metrics/node-metrics.ts';
import { readProcessStats } from '../metrics/process-stats.ts';
import { collectMetrics } from '../status/metric-definitions.ts';
import { queueMetrics } from '../status/queue-metrics.ts';
import type { BackupRecords } from './backup-records.ts';
import type { Drills } from './drills.ts';
import type { NodeAdminDeps } from './node-admin-deps.ts';

const SCRAPE_CACHE_MS = 1_000;
/**
 * Monitoring systems scrape less often than this per `SCRAPE_CACHE_MS`, so only a scrape loop gets a repeated
 * page.
 */
const MAX_FRESH_ANONYMOUS_PAGES = 10;

/** What scrapes share for `SCRAPE_CACHE_MS`, so that a loop of them cannot occupy the event loop. */
interface ScrapeCache {
  readonly expiresAt: Millis;
  /** All queues. They must be filtered for each caller. */
  readonly depths: QueueDepths;
  /** The latest response of the metrics port, which is the same for all callers, and how many were built. */
  anonymousPage: string;
  anonymousPageCount: number;
}

export class MetricsPage {
  readonly #node: NodeAdminDeps;
  readonly #drills: Drills;
  readonly #backups: BackupRecords;
  #scrapeCache: ScrapeCache | null = null;

  constructor(node: NodeAdminDeps, drills: Drills, backups: BackupRecords) {
    this.#node = node;
    this.#drills = drills;
    this.#backups = backups;
  }

  /** Returns the metrics, with the names of the queues that `viewer` may read; with none if it is null. */
  render(viewer: SenderIdentity | null): string {
    const cache = this.#currentScrapeCache();
    if (cache === null || viewer !== null) return this.#build(viewer, cache?.depths ?? null);
    if (cache.anonymousPageCount < MAX_FRESH_ANONYMOUS_PAGES) {
      cache.anonymousPage = this.#build(null, cache.depths);
      cache.anonymousPageCount += 1;
    }
    return cache.anonymousPage;
  }

  #build(viewer: SenderIdentity | null, depths: QueueDepths | null): string {
    const rules = this.#node.access.state;
    const runtime = this.#node.current.serving;
    const { descriptors, peers, etcd } = this.#node.ports();
    return formatMetrics(
      collectMetrics({
        status: this.#node.status(),
        meters: runtime?.meters ?? new NodeMetrics(),
        process: readProcessStats(),
        descriptors: descriptors?.stats ?? null,
        peers: peers?.traffic ?? [],
        grpc: etcd.traffic,
        putCount: runtime?.machine.putCount ?? 0,
        watchCount: runtime?.loop.clients.watches.count ?? 0,
        queues:
          depths === null || rules === null
            ? null
            : queueMetrics(depths, viewer === null ? 'none' : rules.permissionsOf(viewer)),
        lastDrillAt: this.#drills.lastAt,
        lastBackupAt: this.#backups.last?.atMs ?? 0,
        archivedIndex: this.#backups.jobs.archivedIndex,
        problems: this.#node.events.problems,
        auditDropped: this.#node.audit?.dropped ?? 0,
      }),
    );
  }

  /** Returns null while the node has no state. */
  #currentScrapeCache(): ScrapeCache | null {
    const runtime = this.#node.current.serving;
    if (runtime === null || runtime.loop.access === null) return null;
    const now = this.#node.clock.now();
    if (this.#scrapeCache === null || now >= this.#scrapeCache.expiresAt) {
      this.#scrapeCache = {
        expiresAt: now + SCRAPE_CACHE_MS,
        depths: runtime.machine.queueDepths(knownClusterTimeOf(runtime)),
        anonymousPage: '',
        anonymousPageCount: 0,
      };
    }
    return this.#scrapeCache;
  }
}
