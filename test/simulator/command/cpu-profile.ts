/** Measures the share of CPU time of each source directory over all seeds, with V8's sampling profiler. */
import { type Profiler, Session } from 'node:inspector/promises';

export interface DirectoryCpuShare {
  readonly dir: string;
  readonly percent: number;
}

const SAMPLE_EVERY_US = 1_000;
/** Directories with a smaller percentage of the CPU time are not shown. */
const MIN_PERCENT = 0.5;

export class CpuProfile {
  readonly #session = new Session();

  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post('Profiler.enable');
    await this.#session.post('Profiler.setSamplingInterval', { interval: SAMPLE_EVERY_US });
    await this.#session.post('Profiler.start');
  }

  async stop(): Promise<readonly DirectoryCpuShare[]> {
    const { profile } = await this.#session.post('Profiler.stop');
    this.#session.disconnect();
    return cpuSharesByDirectory(profile);
  }
}

function cpuSharesByDirectory({ nodes }: Profiler.Profile): readonly DirectoryCpuShare[] {
  const hits = new Map<string, number>();
  let total = 0;
  for (const { callFrame, hitCount = 0 } of nodes) {
    if (hitCount === 0 || callFrame.functionName === '(idle)') continue;
    total += hitCount;
    const dir = directoryOfFrame(callFrame.url, callFrame.functionName);
    hits.set(dir, (hits.get(dir) ?? 0) + hitCount);
  }
  return [...hits]
    .map(([dir, count]) => ({ dir, percent: Number(((100 * count) / total).toFixed(1)) }))
    .filter(({ percent }) => percent >= MIN_PERCENT)
    .toSorted((a, b) => b.percent - a.percent);
}

/**
 * Returns the group of a stack frame: a source directory such as `raft`, a package, the garbage collector, or
 * Node.js.
 */
function directoryOfFrame(url: string, functionName: string): string {
  const dependency = /\/node_modules\/((?:@[^/]+\/)?[^/]+)\//.exec(url)?.[1];
  if (dependency !== undefined) return `package ${dependency}`;
  const own = /.*\/(?:src|test(?=\/simulator\/))\/((?:simulator\/)?[^/]+)\//.exec(url)?.[1];
  if (own !== undefined) return own;
  return functionName === '(garbage collector)' ? 'garbage collector' : 'Node.js';
}
