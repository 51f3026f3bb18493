/** What administration needs from the node and from its runtime. */
import type { NodeCondition, NodeStatus } from '../../admin/status.ts';
import type { SurvivorReport } from '../../admin/survivor-report.ts';
import type { OpenConnection } from '../../api/connection.ts';
import type { AccessState } from '../../kv/access/access-state.ts';
import type { AccessPermission } from '../../kv/access/required-permissions.ts';
import type { Principal, SenderIdentity } from '../../kv/contract/principal.ts';
import type { LogIndex } from '../../raft/contract/types.ts';
import type { Raft } from '../../raft/raft.ts';
import type { RequestRejection } from '../access/authorization/rejections.ts';
import type { RecentEvents } from '../activity/recent-events.ts';
import type { InitOptions, InitResult } from '../cluster/bootstrap/init-requests.ts';
import type { ConsoleOrigins } from '../cluster/console-origins.ts';
import type { LeaderRequests } from '../cluster/members/leader-requests.ts';
import type { Relay } from '../cluster/relay.ts';
import type { ActiveRuntime, CurrentRuntime } from '../contract/active-runtime.ts';
import type { AuditSink } from '../host/audit.ts';
import type { HostClock } from '../host/node-host.ts';
import type { NodeLoop } from '../loop/node-loop.ts';
import type { Snapshots } from '../maintenance/snapshots/snapshots.ts';
import type { DescriptorStats } from '../maintenance/space/descriptor-monitor.ts';
import type { GrpcTraffic } from '../metrics/grpc-metrics.ts';
import type { PeerTraffic } from '../metrics/peer-metrics.ts';
import type { LogPage } from '../recovery/log-page.ts';
import type { RecoveryRequest } from '../recovery/steps.ts';
import type { RestartReadinessChecker } from '../status/restart-readiness-checker.ts';
import type { DrillRuntime, DrillTarget } from './drills.ts';

export interface CommittedEntries extends Pick<LogPage, 'after' | 'entries'> {
  /** The last entry that the node could have read. */
  readonly lastIndex: LogIndex;
}

export interface AdminRuntime extends Pick<ActiveRuntime, 'post' | 'meters' | 'machine'> {
  readonly raft: DrillRuntime['raft'] & Pick<Raft, 'clusterTimeMs'>;
  readonly loop: Pick<NodeLoop, 'access' | 'view'> & {
    readonly clients: Pick<NodeLoop['clients'], 'usage'> & { readonly watches: { readonly count: number } };
  };
  readonly snapshots: Pick<Snapshots, 'take' | 'pinLog'>;
  /**
   * Reads the applied entries after the index `after`, up to the one that reaches `maxBytes`. Rejects with
   * COMPACTED or FUTURE_REVISION if that index is not in the log.
   */
  readLog(after: LogIndex, maxBytes: number): Promise<CommittedEntries>;
}

export interface NodeAdminDeps extends Pick<DrillTarget, 'faults'> {
  readonly current: Pick<CurrentRuntime<AdminRuntime>, 'serving'>;
  init(options: InitOptions): Promise<InitResult>;
  /** Carries out one step of `quorate recover`. */
  recover(request: RecoveryRequest): Promise<SurvivorReport>;
  /** Throws while the node has no peers. */
  requirePeers(): {
    readonly leaderRequests: Pick<LeaderRequests, 'changeMembers' | 'callRoute'>;
    readonly relay: Pick<Relay, 'callRoute'>;
  };
  readonly clock: Pick<HostClock, 'now' | 'schedule'>;
  /**
   * Resolves when the principal may parse or build a large body in one step. The time of that step is
   * measured.
   */
  waitForLongStep(principal: Principal): Promise<void>;
  readonly connect: OpenConnection;
  status(): NodeStatus;
  /** Returns the part of the status that is cheap to compute, so it can be checked for every request. */
  condition(): NodeCondition;
  readonly events: Pick<RecentEvents, 'since' | 'log' | 'problems'>;
  readonly consoleOrigins: ConsoleOrigins;
  /** The rules that the node last applied (authentication/node-access.ts). */
  readonly access: {
    readonly state: AccessState | null;
    check(sender: SenderIdentity, permission: AccessPermission, operation: string): RequestRejection | null;
  };
  /** Resolves when the rules that the node has applied would also hold after a crash. */
  accessSaved(): Promise<void>;
  readonly audit?: AuditSink | undefined;
  readonly nextStart?: RestartReadinessChecker | undefined;
  /**
   * Returns the parts that count connections and their traffic. A part is null until the node has started it.
   */
  ports(): {
    readonly descriptors: { readonly stats: DescriptorStats } | null;
    readonly peers: { readonly traffic: readonly PeerTraffic[] } | null;
    readonly etcd: { readonly traffic: GrpcTraffic };
  };
}
