import { TcpProxy } from '../../../src/testing/in-process/tcp-proxy.ts';
import { parseEndpoint } from '../../../src/wire/names/endpoints.ts';

/**
 * Gives a node an address with a host name, for TLS with the npm package `etcd3`. That sends its host as the
 * server name, and Node.js rejects an IP address there. Each node's certificate includes `localhost`.
 */
export async function proxyOnLocalhost(address: string): Promise<{ client: string; proxy: TcpProxy }> {
  const proxy = new TcpProxy();
  await proxy.open({ host: '127.0.0.1', port: 0 });
  proxy.forwardTo(() => parseEndpoint(address));
  return { client: `localhost:${parseEndpoint(proxy.address).port}`, proxy };
}
