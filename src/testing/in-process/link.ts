/** A link is one proxy for each node. It runs in the test's process, also if the nodes are in containers. */
import { FREE_PORT } from '../../server/config/bound-ports.ts';
import { parseEndpoint } from '../../wire/names/endpoints.ts';
import type { Link, Member } from '../cluster/backend.ts';
import { settleAll } from '../cluster/settle-all.ts';
import { TcpProxy } from './tcp-proxy.ts';

export async function openLink(members: readonly Member[]): Promise<Link> {
  const proxies = members.map(({ clientAddress }) => {
    const proxy = new TcpProxy();
    proxy.forwardTo(() => parseEndpoint(clientAddress));
    return proxy;
  });
  const close = async (): Promise<void> => {
    await settleAll(proxies.map((proxy) => proxy.close()));
  };
  try {
    await settleAll(proxies.map((proxy) => proxy.open(FREE_PORT)));
  } catch (error) {
    await close();
    throw error;
  }
  return {
    addresses: proxies.map(({ address }) => address),
    cut: () => proxies.forEach((proxy) => proxy.drop('requests', 'responses')),
    delay(delayMs) {
      for (const proxy of proxies) proxy.delayMs = delayMs;
    },
    dropResponses: () => proxies.forEach((proxy) => proxy.drop('responses')),
    heal: () => proxies.forEach((proxy) => proxy.heal()),
    close,
  };
}
