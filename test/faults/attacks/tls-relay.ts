/** Lets a program that speaks plain TCP reach a node with TLS, as a client without a certificate. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { connect as connectSecurely } from 'node:tls';

/**
 * Returns a local `host:port` whose connections are passed on to `address`, from `localAddress`. The relay
 * runs until the process exits.
 */
export async function relayTo(address: string, localAddress: string): Promise<string> {
  const [host = '', port] = address.split(':');
  const server = createServer((plain) => {
    const socket = connect({ host, port: Number(port), localAddress }).on('error', () => {});
    const secure = connectSecurely({ socket, rejectUnauthorized: false });
    plain.on('error', () => {}).on('close', () => secure.destroy());
    secure.on('error', () => {}).on('close', () => plain.destroySoon());
    plain.pipe(secure).pipe(plain);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const bound = server.address();
  if (bound === null || typeof bound === 'string') throw new Error('a bound TCP port has an address');
  return `127.0.0.1:${bound.port}`;
}
