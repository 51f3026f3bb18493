/** What a run with a cluster of its own (sim/recovery, sim/access) takes from a seed's plan, and what it reports. */
import type { NodeSettings } from '../../server/config/settings.ts';
import type { LinkQuality } from '../network/network-conditions.ts';
import type { NodeTuning } from './simulated-host.ts';

export interface ScenarioPlan {
  readonly seed: number;
  readonly tuning: NodeTuning;
  readonly linkQuality: LinkQuality;
  /** Returns the settings of a cluster of this size. */
  readonly settingsOf: (size: number) => readonly NodeSettings[];
  readonly note: ((line: string) => void) | undefined;
}

export interface ScenarioStats {
  readonly hash: string;
  readonly simulatedMs: number;
  readonly operations: number;
  readonly committed: number;
  /** How often the run has reached each situation of interest. */
  readonly situations: Readonly<Record<string, number>>;
}
