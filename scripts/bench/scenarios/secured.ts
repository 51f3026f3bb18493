/** Checks that a secured cluster enforces mTLS and RBAC, so that its figures include their cost. */
import { once } from 'node:events';
import { connect } from 'node:tls';

import { FORBIDDEN_KEY, readTlsFiles } from '../contenders/certificates.ts';
import { generate } from '../generator.ts';
import type { Trial } from './contract.ts';

const TIMEOUT_MS = 10_000;

export async function assertSecured({ contender, name, instance }: Trial): Promise<void> {
  const { tls } = instance;
  if (tls === undefined) throw new Error('the cluster does not use TLS');
  const leader = await instance.leader();
  for (const operation of ['put', 'get'] as const) {
    const generator = await generate(contender, name, [instance.addressOf(leader)], {
      tls,
      operation,
      keys: 'sequential',
      firstKey: FORBIDDEN_KEY,
      count: 1,
      outstanding: 1,
    });
    const { lastError } = (await generator.measured).result;
    if (!/permission.denied/iu.test(lastError)) {
      throw new Error(`a ${operation} of a forbidden key was not denied: ${lastError || 'it succeeded'}`);
    }
  }
  await assertCertificateRequired(leader.ports?.[0], tls);
}

/**
 * Checks that the port rejects a client without a certificate. `tls` is a directory with the CA certificate.
 */
async function assertCertificateRequired(port: number | undefined, tls: string) {
  const socket = connect({ host: '127.0.0.1', port, ca: readTlsFiles(tls).ca }).resume();
  const outcome = await once(socket, 'close', { signal: AbortSignal.timeout(TIMEOUT_MS) }).then(
    () => 'closed without a TLS alert',
    String,
  );
  socket.destroy();
  if (!/alert (?:certificate required|bad certificate)/u.test(outcome)) {
    throw new Error(`port ${port} did not reject a client without a certificate: ${outcome}`);
  }
}
