/** The tiers of tests. Each is a directory of `test/` and a project of vitest. */
import type { CapabilityName } from './capabilities.ts';

export interface Tier {
  readonly name: string;
  /**
   * Its directory below `test/`, if that differs from `name`. It may lie in the directory of another tier.
   */
  readonly directory?: string;
  /** The timeout of one test. It is generous, because it must hold on a busy machine. */
  readonly timeoutMs: number;
  /**
   * Groups run one after another, in ascending order. Those before `FIRST_GROUP_WITH_BUILD` run the sources.
   */
  readonly group: number;
  /** Whether its files may run beside each other and beside those of its group. */
  readonly parallel: boolean;
  /** The group with which its files run in parallel in `npm test`, which checks no times. */
  readonly shortGroup?: number;
  /** The capabilities that its tests may be tagged with. */
  readonly needs?: readonly CapabilityName[];
  /** Its files share processes, so that modules are loaded and compiled once. */
  readonly shared?: true;
  /** It writes a report and runs as long as its script says, so no test command includes it. */
  readonly campaign?: true;
}

export const FIRST_GROUP_WITH_BUILD = 2;

const SECOND = 1_000;

/**
 * In the full command, the tiers from `faults` on run one file at a time, because they have bounds on real
 * time.
 */
export const TIERS: readonly Tier[] = [
  { name: 'unit', timeoutMs: 30 * SECOND, group: 0, parallel: true, shared: true, needs: ['linux'] },
  { name: 'property', timeoutMs: 60 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'tidy', timeoutMs: 60 * SECOND, group: 0, parallel: true, shared: true },
  { name: 'browser', directory: 'package/browser', timeoutMs: 30 * SECOND, group: 0, parallel: true },
  { name: 'sim', directory: 'simulator', timeoutMs: 900 * SECOND, group: 1, parallel: false },
  { name: 'package', timeoutMs: 90 * SECOND, group: 2, parallel: true, needs: ['chromium', 'redis'] },
  {
    name: 'cli',
    directory: 'process/cli',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['linux', 'cc', 'curl', 'mount', 'shells'],
  },
  {
    name: 'node',
    directory: 'process/node',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['linux', 'cc', 'mount', 'cgroups'],
  },
  { name: 'etcd', timeoutMs: 90 * SECOND, group: 2, parallel: true, needs: ['linux', 'etcd', 'newest-etcd'] },
  {
    name: 'upgrade',
    directory: 'process/upgrade',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['earlier-builds', 'cc'],
  },
  {
    name: 'console',
    directory: 'process/console',
    timeoutMs: 90 * SECOND,
    group: 2,
    parallel: true,
    needs: ['chromium', 'linux'],
  },
  {
    name: 'runtimes',
    directory: 'package/runtimes',
    timeoutMs: 300 * SECOND,
    group: 2,
    parallel: true,
    needs: ['runtimes'],
  },
  {
    name: 'programs',
    directory: 'etcd/programs',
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
  {
    name: 'audit',
    directory: 'faults/audit',
    timeoutMs: 600 * SECOND,
    group: 3,
    parallel: false,
    needs: ['linux'],
  },
  // Runs alone in `npm test` too. Without systemd, Linux gives all containers together the CPU share of one
  // thread outside them, so the power-cut test would starve their nodes.
  { name: 'containers', timeoutMs: 90 * SECOND, group: 4, parallel: false, needs: ['docker', 'cc'] },
  {
    name: 'deploy',
    timeoutMs: 120 * SECOND,
    group: 5,
    parallel: false,
    needs: [
      'docker',
      'compose',
      'systemd',
      'earlier-builds',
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
    directory: 'etcd/kubernetes',
    timeoutMs: 600 * SECOND,
    group: 6,
    parallel: false,
    needs: ['kubernetes', 'kubelets', 'helm', 'object-storage', 'prometheus'],
  },
  {
    name: 'matrix',
    directory: 'faults/matrix',
    timeoutMs: 120 * SECOND,
    group: 4,
    parallel: false,
    campaign: true,
  },
  {
    name: 'soak',
    directory: 'faults/soak',
    timeoutMs: 120 * SECOND,
    group: 4,
    parallel: false,
    campaign: true,
  },
];

/** Returns the directory of a tier, relative to the repository. */
export function directoryOf({ name, directory = name }: Tier): string {
  return `test/${directory}`;
}
