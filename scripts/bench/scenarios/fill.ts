import { etcdGenerator } from '../contenders/etcd.ts';
import type { Trial } from './contract.ts';

/** Below etcd's default limit of 128 operations. */
const TXN_PUTS = 100;
/** A batch is repeated if a write fails, for example because the load has caused an election. */
const BATCH_KEYS = 100_000;
const MAX_ATTEMPTS = 3;

/** Writes the first `count` keys, so that gets find a value and puts replace one. */
export async function fill(trial: Trial, count: number): Promise<void> {
  for (let firstKey = 0; firstKey < count; firstKey += BATCH_KEYS) {
    for (let attempt = 1; ; attempt += 1) {
      const { result } = await writeBatch(trial, firstKey, Math.min(BATCH_KEYS, count - firstKey));
      if (result.lastError === '') break;
      if (attempt === MAX_ATTEMPTS) throw new Error(`cannot fill the store: ${result.lastError}`);
      process.stderr.write(`  repeating a batch of the fill: ${result.lastError}\n`);
    }
  }
}

async function writeBatch({ contender, generator, instance }: Trial, firstKey: number, count: number) {
  const targets = [instance.addressOf(await instance.leader())];
  const order = { keys: 'sequential', firstKey, tls: instance.tls } as const;
  // Transactions take a fraction of the time, but only the generator in Go has them.
  return await generator.measure({ ...contender, generator: etcdGenerator }, targets, {
    ...order,
    txnPuts: TXN_PUTS,
    count: Math.ceil(count / TXN_PUTS),
    outstanding: 8,
  });
}
