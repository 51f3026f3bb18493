/**
 * @module-tag long
 * @module-tag newest-etcd
 */
import { expect } from 'vitest';

import { startCluster } from '../../support/cluster.ts';
import { EtcdConnection } from '../../support/etcd/connection.ts';
import { GRANT, KEEP_ALIVE, PUT, RANGE, WATCH } from '../../support/etcd/methods.ts';
import { freeAddresses } from '../../support/harness/free-ports.ts';
import { waitFor } from '../../support/harness/wait-for.ts';
import { etcdToCompareAccess } from '../../support/programs/newest-etcd.ts';
import { testOverTrials } from '../../support/trials/trials.ts';
import { keys, put } from '../support/requests.ts';
import { startProgram, workThroughKills } from './support.ts';

testOverTrials(
  'grpc-proxy passes on puts, watches and renewals through kills of the leader',
  {},
  async (bound) => {
    await using cluster = await startCluster();
    const [address = ''] = await freeAddresses(1);
    const endpoints = cluster.nodes.map(({ client }) => client).join();
    // The proxy exits after five seconds unless it reaches itself at the address that it advertises.
    const own = [`--listen-addr=${address}`, `--advertise-client-url=${address}`];
    const args = ['grpc-proxy', 'start', `--endpoints=${endpoints}`, ...own];
    await startProgram({ program: await etcdToCompareAccess(), args }, async () => {
      using probe = new EtcdConnection(address);
      return (await probe.call(RANGE, keys('a'))).count === 0;
    });
    using client = new EtcdConnection(address);
    // The proxy serves both from one watch of its own.
    const watched = [await watchVersions(client), await watchVersions(client)];
    const { ID } = await client.call(GRANT, { TTL: 60 });
    const renewals = client.open(KEEP_ALIVE);
    const renewed = renewals.responses[Symbol.asyncIterator]();
    const renew = async (): Promise<void> => {
      renewals.send({ ID });
      expect((await renewed.next()).value).toMatchObject({ ID, TTL: 60 });
    };
    await renew();

    const { done, failures } = await workThroughKills(cluster, async (number) => {
      await client.call(PUT, { ...put('a', String(number)), lease: ID });
    });
    // Only the put that the killed node was handling may fail.
    bound(() => expect(failures.length, failures.join('\n')).toBeLessThanOrEqual(cluster.nodes.length));
    const version = (await client.call(RANGE, keys('a'))).kvs[0]?.version ?? 0;
    expect(version).toBeGreaterThanOrEqual(done.length);
    for (const versions of watched) {
      await waitFor('the last event', () => (versions.includes(version) ? true : undefined));
      expect(versions).toEqual(Array.from({ length: version }, (_, at) => at + 1));
    }
    await renew();
  },
);

/** Resolves when the watch exists, with a list to which it adds the version of each event. */
async function watchVersions(client: EtcdConnection): Promise<readonly number[]> {
  const stream = client.open(WATCH);
  stream.send({ create_request: keys('a') });
  const versions: number[] = [];
  let exists = false;
  const follow = async (): Promise<void> => {
    for await (const { created, events } of stream.responses) {
      exists ||= created;
      versions.push(...events.map(({ kv }) => kv?.version ?? 0));
    }
  };
  // The stream fails when the test closes its connection. An earlier failure shows as missing events.
  follow().catch(() => {});
  await waitFor('the watch', () => (exists ? true : undefined));
  return versions;
}
