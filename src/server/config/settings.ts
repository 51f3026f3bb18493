import type { PrincipalWeights } from '../../kv/contract/principal.ts';
import type { HistoryRetention } from '../../kv/history/compaction.ts';
import { DEFAULT_LIMITS } from '../../wire/node-defaults.ts';
import {
  SETTING_KEYS,
  type SettingKey,
  type SettingTypes,
  type SettingValues,
} from './setting-definitions.ts';
import type { HostPort, PeerAddress } from './setting-kinds.ts';

/** The settings that `resolveSettings` renames, nests, or computes from other values. */
const CUSTOM_KEYS = [
  'id',
  'data',
  'cluster',
  'peers',
  'standalone',
  'client',
  'peer',
  'advertise',
  'maxElectionTimeoutMs',
  'principalWeights',
  'memoryBudgetBytes',
  'historyRetentionMs',
  'historyRetentionRevisions',
  'historyRetentionBytes',
] as const satisfies readonly SettingKey[];

type LimitKey = keyof typeof DEFAULT_LIMITS;
type PlainKey = Exclude<SettingKey, LimitKey | (typeof CUSTOM_KEYS)[number]>;

/** The settings that are copied to `NodeSettings.limits`. */
export const LIMIT_KEYS = SETTING_KEYS.filter((key): key is LimitKey => key in DEFAULT_LIMITS);

/** All other settings, which are copied to `NodeSettings` under their own keys. */
export const PLAIN_KEYS = SETTING_KEYS.filter((key): key is PlainKey =>
  [...LIMIT_KEYS, ...CUSTOM_KEYS].every((other) => other !== key),
);

/** All settings of a node after validation, as `openNode` takes them. */
export interface NodeSettings extends Pick<SettingValues, PlainKey> {
  readonly id: string;
  readonly dataDir: string;
  readonly clusterName: string;
  /** All voters of the cluster, including this node; sorted by id. */
  readonly peers: readonly PeerAddress[];
  /**
   * The node bootstraps its cluster by itself and stays its only member. It opens no peer port.
   * @default false
   */
  readonly standalone?: boolean;
  readonly clientListen: HostPort;
  readonly peerListen: HostPort;
  /** The address that clients are told to connect to. The default is `clientListen`. */
  readonly clientAdvertise: HostPort;
  readonly maxElectionTimeoutMs: number;
  readonly limits: NodeLimits;
  /**
   * The memory that this process may use, in bytes: the machine's memory, or the container's limit if that is
   * lower. Infinity means no limit.
   */
  readonly memoryBytes: number;
  /**
   * The memory for stored values, in bytes; a part of `memoryBytes`. Further values move to a temporary file.
   */
  readonly memoryBudgetBytes: number;
  readonly history: HistoryRetention;
}

/**
 * The verbosity of a node's log.
 *
 * @useDeclaredType
 */
export type LogLevel = SettingTypes['logLevel'];

export interface NodeLimits extends Pick<SettingTypes, LimitKey> {
  /**
   * The weights of principals. Wherever the node divides capacity among principals, a principal with weight
   * N gets N times the normal share.
   * @default 1 for every principal
   */
  readonly principalWeights?: PrincipalWeights;
}
