/** Runs workloads on a fresh cluster of one contender. */
import { GO } from '../../test/support/programs/go-programs.mjs';
import { etcdGenerator } from './contenders/etcd.mjs';
import { WarmGenerator } from './generator.mjs';
import { KEY_COUNT } from './keys.mjs';
import { PHASES } from './workloads.mjs';

/**
 * @typedef {import('./workloads.mjs').Workload} Workload
 * @typedef {import('./workloads.mjs').Trial} Trial
 * @typedef {Omit<Trial, 'instance' | 'generator'> & { repeat: number }} Turn one contender in one repeat
 * @typedef {import('./run.mjs').Sample} Sample
 */

const FILL_TXN_PUTS = 100;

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
  const { nodes = 3, canDelayFsync = false, hasQuorateTimeouts = false } = workloads[0] ?? {};
  const started = settings.contender.start(nodes, { canDelayFsync, hasQuorateTimeouts });
  const generator = new WarmGenerator(settings.name);
  /** @type {Promise<void> | undefined} */
  let filled;
  for (const { name, phase, run } of workloads) {
    const about = { contender: settings.name, workload: name, repeat };
    process.stderr.write(`${Math.round(process.uptime())} s, repeat ${repeat}: ${settings.name} ${name}\n`);
    try {
      const trial = { ...settings, generator, instance: await started };
      if (PHASES.indexOf(phase) >= PHASES.indexOf('gets') && settings.contender.isBound !== true) {
        await (filled ??= fill(trial));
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

/** Writes every key, so that gets find a value and puts replace one. @param {Trial} trial */
async function fill({ contender, generator, instance, scale }) {
  const targets = [instance.addressOf(await instance.leader())];
  const count = Math.ceil(KEY_COUNT * scale);
  if (contender.requires === GO) {
    // Transactions take a fraction of the time, but only the generator in Go has them.
    const order = { txnPuts: FILL_TXN_PUTS, count: Math.ceil(count / FILL_TXN_PUTS), outstanding: 8 };
    await generator.measure({ ...contender, generator: etcdGenerator }, targets, {
      ...order,
      keys: 'sequential',
    });
  } else {
    await generator.measure(contender, targets, { keys: 'sequential', count, outstanding: 1_000 });
  }
}
