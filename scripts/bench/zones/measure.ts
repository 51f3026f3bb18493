/** Starts one cluster across three zones, and times the calls of each zone's client. */
import { TcpProxy } from '../../../src/testing/in-process/tcp-proxy.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';
import { median } from '../../../test/support/trials/figures.ts';
import { openEtcd } from '../calls/clients.ts';
import { sdkOf } from '../checkout.ts';
import type { Server } from '../contenders/contract.ts';
import type { NamedContender } from '../contenders/list.ts';
import { type Input, ZONE_CALLS, type ZoneCall } from './calls.ts';
import type { ZoneMedian } from './report.ts';

/** The SDK needs up to three seconds to measure its distance to the nodes. */
const WARM_UP_MS = 4_000;
const MAX_ATTEMPTS = 3;
const VALUE = 'x'.repeat(100);

/** Clusters start in turn, because two that start together can choose the same free port. */
let lastStart: Promise<unknown> = Promise.resolve();

/** Makes one call, and returns its latency in milliseconds. */
type Client = (call: ZoneCall, input: Input) => Promise<number>;

export async function measureZones(
  { name, contender }: NamedContender,
  roundTripMs: number,
  rounds: number,
): Promise<ZoneMedian[]> {
  await using stack = new AsyncDisposableStack();
  const delayed = async (address: string) => {
    const proxy = stack.adopt(new TcpProxy(), (each) => each.close());
    proxy.delayMs = roundTripMs / 2;
    proxy.forwardTo(() => parseEndpoint(address));
    await proxy.open({ host: '127.0.0.1', port: 0 });
    return proxy.address;
  };
  const starting = lastStart.then(() => contender.start(3, { routePeers: delayed }));
  lastStart = starting.catch(() => {});
  const instance = stack.adopt(await starting, (each) => each.stop());
  const route = async (zone: Server, to: Server) =>
    zone === to ? instance.addressOf(to) : await delayed(instance.addressOf(to));

  /** Returns one client for each choice of endpoints that is worth trying in this zone. */
  const clientsIn = async (zone: Server, leader: Server): Promise<Client[]> => {
    const targets = contender.checkout === undefined ? new Set([zone, leader]) : instance.servers;
    const addresses = await Array.fromAsync(targets, (to) => route(zone, to));
    if (contender.checkout !== undefined) return [await sdkClient(contender.checkout, addresses, stack)];
    return await Array.fromAsync(addresses, (address) => goClient(address, stack));
  };

  for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
    const leader = await instance.leader();
    const term = await instance.term?.();
    const medians: ZoneMedian[] = [];
    for (const zone of instance.servers) {
      const clients = await clientsIn(zone, leader);
      const beside = zone === leader ? 'leader' : 'follower';
      for (const call of ZONE_CALLS) {
        const choicesMs = await Array.fromAsync(clients, (client) => medianMsOf(call, client, rounds));
        medians.push({ contender: name, roundTripMs, beside, call: call.name, ms: Math.min(...choicesMs) });
      }
    }
    if ((await instance.term?.()) === term) return medians;
    process.stderr.write(`the leader of ${name} has changed\n`);
  }
  throw new Error(
    `the leader of ${name} has changed in each of ${MAX_ATTEMPTS} attempts; use an idle machine`,
  );
}

async function medianMsOf(call: ZoneCall, client: Client, rounds: number): Promise<number> {
  const latenciesMs = await Array.fromAsync({ length: rounds }, () => {
    const key = crypto.randomUUID();
    const items = ['a', 'b', 'c'].map((item) => ({ key: `${key}/${item}`, value: VALUE }));
    return client(call, { key, value: VALUE, items });
  });
  return median(latenciesMs);
}

async function sdkClient(
  checkout: string,
  addresses: readonly string[],
  stack: AsyncDisposableStack,
): Promise<Client> {
  const { connect } = await sdkOf(checkout);
  // The addresses that the nodes advertise would bypass the proxies.
  const db = stack.use(await connect(`quorate://${addresses.join(',')}`, { discover: false }));
  for (const until = performance.now() + WARM_UP_MS; performance.now() < until;) await db.get('warm-up');
  return (call, input) => call.inSdk(db, input);
}

async function goClient(address: string, stack: AsyncDisposableStack): Promise<Client> {
  const { go } = await openEtcd(address, stack);
  return (call, input) => go({ call: call.inGo, ...input });
}
