/** Runs workloads on a fresh cluster of one contender. */
import { WarmGenerator } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { fill } from './scenarios/fill.mjs';
import { PHASES } from './workloads.mjs';

/**
 * @typedef {import('./workloads.mjs').Workload} Workload
 * @typedef {import('./workloads.mjs').Trial} Trial
 * @typedef {Omit<Trial, 'instance' | 'generator'> & { repeat: number }} Turn one contender in one repeat
 * @typedef {import('./run.mjs').Sample} Sample
 */

/**
 * Yields one sample for each of the workloads that the contender supports. A failure becomes a sample too, so
 * it does not discard the other figures.
 * @param {Turn} turn @param {readonly Workload[]} workloads
 */
export async function* measure(turn, workloads) {
  const { workloads: supported, checkout } = turn.contender;
  const chosen = workloads
    .filter(({ name }) => supported === 'all' || supported.includes(name))
    .filter(({ onlyQuorate }) => onlyQuorate !== true || checkout !== undefined)
    .toSorted((a, b) => PHASES.indexOf(a.phase) - PHASES.indexOf(b.phase));
  if (chosen.length > 0) yield* measureOnOneCluster(turn, chosen);
}

/** @param {Turn} turn @param {readonly Workload[]} workloads @returns {AsyncGenerator<Sample>} */
async function* measureOnOneCluster({ repeat, ...settings }, workloads) {
  const { nodes = 3, canDelayFsync = false, hasQuorateTimeouts = false, plain } = workloads[0] ?? {};
  const started = settings.contender.start(nodes, {
    canDelayFsync,
    hasQuorateTimeouts,
    isSecured: plain !== undefined,
  });
  const generator = new WarmGenerator(settings.name);
  /** @type {Promise<void> | undefined} */
  let filled;
  for (const { name, phase, run } of workloads) {
    const about = { contender: settings.name, workload: name, repeat };
    process.stderr.write(`${Math.round(process.uptime())} s, repeat ${repeat}: ${settings.name} ${name}\n`);
    try {
      const trial = { ...settings, generator, instance: await started };
      if (PHASES.indexOf(phase) >= PHASES.indexOf('gets') && settings.contender.isBound !== true) {
        await (filled ??= fill(trial, Math.ceil(KEY_COUNT * settings.scale)));
      }
      yield { ...about, figures: await run(trial) };
    } catch (error) {
      process.stderr.write(`  failed: ${String(error)}\n`);
      yield { ...about, error: String(error) };
    }
  }
  await generator.close();
  // A cluster that could not be started has cleaned up.
  await started.then(
    (instance) => instance.stop(),
    () => undefined,
  );
}
