import type { LogIndex, MemberId } from '../../raft/contract/types.ts';
import type { Genesis } from '../../wire/messages/peer-protocol.ts';
import type { RecentEvents } from '../activity/recent-events.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ActiveRuntime, CurrentRuntime } from '../contract/active-runtime.ts';
import type { NodeDirectory, NodeHost } from '../host/node-host.ts';
import type { Snapshots } from '../maintenance/snapshots/snapshots.ts';
import type { ConsoleOrigins } from './console-origins.ts';
import type { LeaderTasks } from './members/leader-requests.ts';
import type { RelayDeps } from './relay.ts';

/** The runtime, as its peers use it. */
interface PeerRuntime extends ActiveRuntime {
  readonly snapshots: Snapshots;
  onLogRegressed(proof: string): void;
  onStateDiverged(index: LogIndex, majority: readonly MemberId[]): void;
}

/** What `Peers` and its parts are given by the node. */
export interface PeersDeps {
  readonly settings: NodeSettings;
  readonly directory: NodeDirectory;
  readonly host: NodeHost;
  readonly recentEvents: RecentEvents;
  readonly consoleOrigins: ConsoleOrigins;
  readonly current: CurrentRuntime<PeerRuntime>;
  /** Carries out the administrative requests of peers. */
  readonly admin: LeaderTasks & Pick<RelayDeps, 'report'>;
  /** Called once, when the cluster's genesis record (cluster id and first voters) is durable on this node. */
  readonly bootstrapped: (genesis: Genesis) => void;
  /** Closes these peers and the runtime, changes the data directory with `work`, and joins again. */
  readonly rejoin: (work: () => Promise<void>) => void;
  /** Called on a fatal error: this node can never join the cluster, or its disk has failed. */
  readonly failed: (error: unknown) => void;
}
