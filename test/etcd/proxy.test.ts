/**
 * `etcd grpc-proxy` in front of a node. The proxy watches a key from nearly the highest revision.
 * @module-tag etcd
 * @module-tag long
 */
import { expect, test } from 'vitest';

import { EtcdConnection } from '../support/etcd/connection.ts';
import { PUT, RANGE, WATCH } from '../support/etcd/methods.ts';
import { Cluster } from '../support/harness/cluster.ts';
import { freeAddresses } from '../support/harness/free-ports.ts';
import { ProcessGroup } from '../support/harness/process-group.ts';
import { SupervisedProcess } from '../support/harness/supervised-process.ts';
import { keys, put } from './support/requests.ts';

test('through grpc-proxy every put succeeds, and a watch reports each', async () => {
  await using cluster = await Cluster.start({ nodes: 1 });
  const group = await ProcessGroup.create();
  try {
    const [address = ''] = (await freeAddresses(1)).map(String);
    const proxy = new SupervisedProcess('proxy', group);
    const flags = [
      `--endpoints=${cluster.nodes[0]?.client}`,
      `--listen-addr=${address}`,
      `--data-dir=${group.dir}`,
    ];
    proxy.spawn({ program: 'etcd', args: ['grpc-proxy', 'start', ...flags] });
    await proxy.untilReady(async () => {
      using probe = new EtcdConnection(address);
      return (await probe.call(RANGE, keys('a'))).count === 0;
    });
    using client = new EtcdConnection(address);
    const stream = client.open(WATCH);
    stream.send({ create_request: keys('a') });
    const values = Array.from({ length: 65 }, (_, at) => String(at));
    const seen: string[] = [];
    for await (const { created, events } of stream.responses) {
      if (created) for (const value of values) await client.call(PUT, put('a', value));
      seen.push(...events.map(({ kv }) => Buffer.from(kv?.value ?? []).toString()));
      if (seen.length >= values.length) break;
    }
    expect(seen).toEqual(values);
  } finally {
    await group.close();
  }
});
