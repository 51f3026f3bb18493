/** Times the steps that bring one node with a large store into service. It has no other clients. */
import { rm, stat } from 'node:fs/promises';

import { etcdGenerator } from '../contenders/etcd.ts';
import { keyOf, putsPerTxn, scattered } from '../keys.ts';
import { startAndAwaitKey } from './catch-up.ts';
import type { Workload } from './contract.ts';

export interface StoreSize {
  readonly keys: number;
  readonly valueBytes: number;
}

const TXNS_IN_FLIGHT = 8;
const MIB = 2 ** 20;

export function largeStore({ keys, valueBytes }: StoreSize): Workload['run'] {
  return async ({ contender, generator, instance, scale }) => {
    const { backups } = instance;
    if (backups === undefined) throw new Error('this contender has no backups');
    const node = await instance.leader();
    const txnPuts = putsPerTxn(valueBytes);
    const count = Math.ceil((keys * scale) / txnPuts);
    const { result, cpu } = await generator.measure(
      { ...contender, generator: etcdGenerator },
      [instance.addressOf(node)],
      { keys: 'scattered', txnPuts, count, valueBytes, outstanding: TXNS_IN_FLIGHT },
      [node.pid],
    );
    if (result.failed > 0 || cpu === null) throw new Error(`${result.failed} transactions failed`);
    const start = async () => {
      await startAndAwaitKey(instance, node, keyOf(scattered(count * txnPuts - 1)));
      await instance.leader();
    };

    await node.kill9();
    const restartSeconds = await secondsOf(start);

    const file = `${node.dataDir}.backup`;
    const saveSeconds = await secondsOf(() => backups.save(node, file));

    await node.kill9();
    await rm(node.dataDir, { recursive: true });
    const restoreCommandSeconds = await secondsOf(() => backups.restore(node, file));
    return {
      loadSeconds: result.seconds,
      restartSeconds,
      saveSeconds,
      restoreSeconds: restoreCommandSeconds + (await secondsOf(start)),
      restoreCommandSeconds,
      loadCpuSeconds: cpu.serversMs / 1_000,
      backupMib: (await stat(file)).size / MIB,
      othersPercent: cpu.othersPercent,
    };
  };
}

async function secondsOf(work: () => Promise<unknown>) {
  const begunAt = performance.now();
  await work();
  return (performance.now() - begunAt) / 1_000;
}
