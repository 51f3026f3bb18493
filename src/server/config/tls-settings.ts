/** The settings for TLS. They are rows of the table in table.ts. */
import { TLS_FILES } from '../../wire/defaults.ts';
import * as kinds from './setting-kinds.ts';
import type { Setting } from './setting-types.ts';

export const TLS: Setting<string> = {
  key: 'tls',
  kind: kinds.dir,
  group: 'security',
  about:
    'Use TLS on the client and peer ports, with the files in this directory (quorate certs creates them): ' +
    `${TLS_FILES.cert}, ${TLS_FILES.key} and ${TLS_FILES.ca}. The common name in ${TLS_FILES.cert} must equal --id. ` +
    `The node accepts certificates signed by ${TLS_FILES.ca}, unless revoked with quorate access revoke. ` +
    `CAs in an optional ${TLS_FILES.clientCa} are trusted for clients only. ` +
    'Changed files are reloaded.',
  fallback: { type: 'derived', from: 'none: no encryption' },
};

export const REQUIRE_CLIENT_CERTIFICATE: Setting<boolean> = {
  key: 'requireClientCertificate',
  kind: kinds.toggle,
  group: 'security',
  about:
    'Reject TLS connections without a valid client certificate, even if the client has a token or password. ' +
    'Health checks and browsers then need a certificate too.',
  fallback: { type: 'value', value: false },
};
