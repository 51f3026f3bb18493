/** What a `NodeRuntime` is given, and what it reports. */
import type { MemberId } from '../../raft/contract/types.ts';
import type { LogStore, SnapshotStore } from '../../storage/index.ts';
import type { QuorateError } from '../../wire/errors.ts';
import type { Genesis, SnapshotManifest } from '../../wire/messages/peer-protocol.ts';
import type { Peers } from '../cluster/peers.ts';
import type { NodeSettings } from '../config/settings.ts';
import type { ClientEffects, LoopChange } from '../contract/loop-types.ts';
import type { Logger } from '../host/logger.ts';
import type { NodeHost } from '../host/node-host.ts';
import type { SnapshotInstaller } from '../maintenance/snapshots/installer.ts';
import type { RestoredState } from '../maintenance/snapshots/restore.ts';
import type { IncidentLog } from '../metrics/incident-log.ts';
import type { Scheduler } from '../scheduling/scheduler.ts';

/** All that a runtime tells its node. `RunningNode.#onRuntimeEvent` handles each. */
export type RuntimeEvent =
  | LoopChange
  /** A turn has ended, so the node may run its time-based checks. Reported at most every 100 ms. */
  | { readonly type: 'sample' }
  /** The runtime serves no requests until a write to its log has completed. */
  | { readonly type: 'stalled' }
  /** The state differs from the majority's. The runtime serves no more requests, and fetches a snapshot. */
  | { readonly type: 'stateDiverged'; readonly reason: string }
  /** All chunks of a peer's snapshot are on disk. A runtime that starts from it must replace this one. */
  | { readonly type: 'snapshotFetched'; readonly manifest: SnapshotManifest }
  /** The log lacks data that this node has acknowledged. The runtime has halted. */
  | { readonly type: 'dataLost'; readonly error: QuorateError }
  | { readonly type: 'failed'; readonly error: QuorateError };

/** The parts of the node that a runtime uses. They outlast it. */
export interface RuntimeDeps {
  readonly settings: NodeSettings;
  readonly host: NodeHost;
  readonly log: Logger;
  readonly peers: Peers;
  readonly clients: ClientEffects & { flush(): void };
  readonly incidents: IncidentLog;
  readonly scheduler: Scheduler;
  /** `freeBytes` is the free space at the last check, or null if it is unknown. */
  readonly disk: { readonly freeBytes: number | null };
  readonly report: (event: RuntimeEvent) => void;
}

/** What a runtime starts from. `RuntimeLoader` reads it from the data directory. */
export interface RuntimeStores {
  /** This node's member id: its name plus the random id of its data directory (the incarnation). */
  readonly self: MemberId;
  readonly genesis: Genesis;
  readonly log: LogStore;
  readonly snapshots: SnapshotStore;
  readonly installer: SnapshotInstaller;
  readonly restored: RestoredState;
  /** Why an earlier runtime has marked this state as wrong; null if none has. */
  readonly distrusted: string | null;
}
