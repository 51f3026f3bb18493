/** The tiers of tests. Each is a directory of `test/` and a project of vitest. */
import type { CapabilityName } from './capabilities.ts';

export interface Tier {
  name: string;
  /** The directory of `test/` that contains its directory, if it is a subdirectory */
  parent?: string;
  /** Of one test. It is generous, because it must hold on a busy machine */
  timeoutMs: number;
  /** Groups run one after another, in ascending order. Group 0 needs no build */
  group: number;
  /** Whether its files may run beside each other and beside those of its group */
  parallel: boolean;
  /**
   * In `npm test`, which checks no times, its files run in parallel with this
   * group
   */
  shortGroup?: number;
  /**
   * The capabilities that its tests
   * may be tagged with
   */
  needs?: readonly CapabilityName[];
  /** Its files share processes, so that modules are loaded and compiled once */
  shared?: true;
  /** A module that runs once, before the first file, instead of the build */
  setup?: string;
  /**
   * It writes a report and runs as long as its script says, so no test command
   * includes it
   */
  campaign?: true;
}

const SECOND = 1_000;

/**
 * In the full command, the tiers from `faults` on run one file at a time, because they have bounds on real
 * time.
 */
export const TIERS: readonly Tier[] = [
  { name: 'unit', timeoutMs: 30 * SECOND, group: 0, parallel: true, shared: true, needs: ['linux'] },
  { name: 'property', timeoutMs: 60 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'tidy', timeoutMs: 60 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'browser', parent: 'package', timeoutMs: 30 * SECOND, group: 0, parallel: true },
  { name: 'sim', timeoutMs: 900 * SECOND, group: 1, parallel: false, setup: './test/sim/global-setup.ts' },
  { name: 'package', timeoutMs: 90 * SECOND, group: 2, parallel: true, needs: ['chromium', 'redis'] },
  {
    name: 'cli',
    parent: 'process',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['linux', 'cc', 'curl', 'mount', 'shells'],
  },
  {
    name: 'node',
    parent: 'process',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['linux', 'cc', 'mount', 'cgroups'],
  },
  { name: 'etcd', timeoutMs: 90 * SECOND, group: 2, parallel: true, needs: ['linux', 'etcd', 'newest-etcd'] },
  {
    name: 'upgrade',
    parent: 'process',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['earlier-builds'],
  },
  {
    name: 'console',
    parent: 'process',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['chromium', 'linux'],
  },
  {
    name: 'runtimes',
    parent: 'package',
    timeoutMs: 300 * SECOND,
    group: 2,
    parallel: true,
    needs: ['runtimes'],
  },
  {
    name: 'programs',
    parent: 'etcd',
    timeoutMs: 600 * SECOND,
    group: 3,
    parallel: false,
    needs: ['clients-of-etcd', 'newest-etcd'],
  },
  {
    name: 'faults',
    shortGroup: 2,
    timeoutMs: 90 * SECOND,
    group: 3,
    parallel: false,
    needs: ['go', 'python', 'linux', 'cc', 'mount', 'power-cuts'],
  },
  { name: 'audit', parent: 'faults', timeoutMs: 600 * SECOND, group: 3, parallel: false, needs: ['linux'] },
  {
    name: 'containers',
    shortGroup: 2,
    timeoutMs: 90 * SECOND,
    group: 4,
    parallel: false,
    needs: ['docker', 'cc'],
  },
  {
    name: 'deploy',
    timeoutMs: 120 * SECOND,
    group: 5,
    parallel: false,
    needs: [
      'docker',
      'compose',
      'node-24',
      'systemd',
      'object-storage',
      'haproxy',
      'nginx',
      'chromium',
      'prometheus',
      'postgres',
      'etcd',
      'namespaces',
      'cc',
    ],
  },
  {
    name: 'kubernetes',
    parent: 'etcd',
    timeoutMs: 600 * SECOND,
    group: 6,
    parallel: false,
    needs: ['kubernetes', 'kubelets', 'helm', 'object-storage', 'prometheus'],
  },
  { name: 'matrix', parent: 'faults', timeoutMs: 120 * SECOND, group: 4, parallel: false, campaign: true },
  { name: 'soak', parent: 'faults', timeoutMs: 120 * SECOND, group: 4, parallel: false, campaign: true },
];

/** Returns the directory of a tier, relative to the repository. */
export function directoryOf({ name, parent }: Tier) {
  return parent === undefined ? `test/${name}` : `test/${parent}/${name}`;
}
