/** Keeps a client's parsed certificates from one connection to the next. */
import type { SecureContext } from 'node:tls';

import type { TlsOptions } from '../arguments/options.ts';
import type { ClientCredentials } from '../requests/platform.ts';
import { parseCertificates, readCertificates } from './tls-certificates.ts';

type ParsedCertificates = TlsOptions & { readonly secureContext: SecureContext };

/**
 * The certificates that each client last used. Parsing them costs several times as much as a refused
 * connection.
 */
const parsedCertificates = new WeakMap<ClientCredentials, ParsedCertificates>();

/**
 * Returns the client's current certificates. A directory is read for each connection, because they may be
 * renewed.
 */
export function loadCertificates(client: ClientCredentials, tls: string | TlsOptions): ParsedCertificates {
  const { ca, cert, key } = readCertificates(tls);
  const known = parsedCertificates.get(client);
  if (known !== undefined && known.ca === ca && known.cert === cert && known.key === key) return known;
  const parsed = { ca, cert, key, secureContext: parseCertificates(tls) };
  parsedCertificates.set(client, parsed);
  return parsed;
}
