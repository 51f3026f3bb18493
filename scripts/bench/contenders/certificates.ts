/** The certificates of a secured cluster. Both systems use the same kind, from `quorate certs`. */
import { readFileSync } from 'node:fs';
import { get, type RequestOptions } from 'node:https';
import path from 'node:path';

import { run } from '../../../test/support/engine/command.ts';
import { commandLineOf, THIS_CHECKOUT } from '../checkout.ts';
import type { Place } from './contract.ts';

export interface TlsFiles<T> {
  readonly ca: T;
  readonly cert: T;
  readonly key: T;
}

/** The user that generates the load. Its role can read and write the keys with `PERMITTED_PREFIX`. */
export const USER = 'bench';
export const PERMITTED_PREFIX = 'key-0';
/** The number of the first key without that prefix (see `keyOf`). */
export const FORBIDDEN_KEY = 100_000_000_000;

const TIMEOUT_MS = 30_000;

/** Creates a subdirectory of `dir` for each node, for `root` and for `USER`. */
export async function issueCertificates(dir: string, nodes: readonly Place[]): Promise<void> {
  const peers = nodes.map(({ id, peer }) => `${id}=${peer.advertised}`).join(',');
  const args = ['certs', `--dir=${dir}`, `--peers=${peers}`, `--clients=${USER}`];
  await run(process.execPath, [commandLineOf(THIS_CHECKOUT), ...args], { timeoutMs: TIMEOUT_MS });
}

/** Returns the paths of the files in the directory of a node or user. */
export function tlsFilesIn(dir: string): TlsFiles<string> {
  return { ca: path.join(dir, 'ca.crt'), cert: path.join(dir, 'tls.crt'), key: path.join(dir, 'tls.key') };
}

/** Returns the contents of those files. */
export function readTlsFiles(dir: string): TlsFiles<Buffer> {
  const { ca, cert, key } = tlsFilesIn(dir);
  return { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
}

/** Returns the status code of a GET request. Unlike `fetch`, it can present a client certificate. */
export function httpsStatus(url: string, options: RequestOptions): Promise<number | undefined> {
  return new Promise((resolve, reject) => {
    get(url, { ...options, agent: false }, (response) => {
      response.resume();
      resolve(response.statusCode);
    }).on('error', reject);
  });
}
