/** Makes the address of an etcd, or of this cluster's etcd API, from flags. */
import { readFileSync } from 'node:fs';
import { createSecureContext } from 'node:tls';

import { messageOf } from '../../../base/thrown.ts';
import { readCertificates } from '../../../client/nodejs/tls-certificates.ts';
import { decodePemFile } from '../../../input/text-file.ts';
import type { EtcdAddress } from '../../../migration/index.ts';
import { invalidArgumentError } from '../../../wire/errors.ts';
import { formatEndpoint, parseEndpoints } from '../../../wire/names/endpoints.ts';
import { type ConnectionSettings, isSecure } from '../../cluster/connection.ts';

type Side = 'from' | 'to';
export type EtcdFlags<S extends Side> = {
  readonly [Name in `${S}${'' | 'Ca' | 'Cert' | 'Key' | 'User'}`]?: string;
};

export function resolveEtcdAddress(side: Side, flags: EtcdFlags<Side>): EtcdAddress {
  const [ca, cert, key] = [flags[`${side}Ca`], flags[`${side}Cert`], flags[`${side}Key`]].map(readPem);
  if ((cert === undefined) !== (key === undefined)) {
    throw invalidArgumentError(`--${side}-cert and --${side}-key must be specified together`);
  }
  try {
    createSecureContext({ ca, cert, key });
  } catch (error) {
    throw invalidArgumentError(`--${side}-cert and --${side}-key are not a valid key pair: ${String(error)}`);
  }
  const hasTls = ca !== undefined || cert !== undefined;
  const urls = (flags[side] ?? '').split(',').map((given) => {
    if (side === 'from' && /^[./]|\.(?:db|snap|snapshot)$/u.test(given)) {
      throw invalidArgumentError('--from expects etcd client URLs; for a file, use --from-snapshot');
    }
    const url = given.includes('://') ? given : `${hasTls ? 'https' : 'http'}://${given}`;
    if (!URL.canParse(url) || !/^https?:\/\/[^/@]+\/?$/u.test(url)) {
      throw invalidArgumentError(`--${side} expects etcd client URLs, such as http://10.0.0.1:2379`);
    }
    if (hasTls && url.startsWith('http:')) {
      throw invalidArgumentError(`certificates were specified, but ${url} is not an https URL`);
    }
    return url;
  });
  const user = flags[`${side}User`];
  if (user?.includes(':') === false) throw invalidArgumentError(`--${side}-user expects NAME:PASSWORD`);
  return { urls, tls: { ca, cert, key }, login: loginOf(user) };
}

export function quorateEtcdAddress(connection: ConnectionSettings): EtcdAddress {
  const { endpoints, tls, user, accessToken } = connection;
  const scheme = isSecure(connection) ? 'https' : 'http';
  return {
    urls: parseEndpoints(endpoints).map((endpoint) => `${scheme}://${formatEndpoint(endpoint)}`),
    tls: tls === undefined ? {} : readCertificates(tls),
    login: accessToken === undefined ? loginOf(user) : { token: accessToken },
  };
}

function loginOf(user: string | undefined): EtcdAddress['login'] {
  const [name, ...password] = user?.split(':') ?? [];
  return name === undefined ? null : { name, password: password.join(':') };
}

function readPem(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  try {
    const text = decodePemFile(readFileSync(file === '-' ? 0 : file));
    if (text.includes('-----BEGIN ')) return text;
  } catch (error) {
    throw invalidArgumentError(`failed to read ${file}: ${messageOf(error)}`);
  }
  throw invalidArgumentError(`${file} is not in PEM format; specify the file that etcdctl uses`);
}
