/** The settings for TLS, authentication and authorization. They are rows of the table in table.ts. */
import { TLS_FILES } from '../../wire/defaults.ts';
import * as kinds from './setting-kinds.ts';
import type { Setting } from './setting-types.ts';

export const TLS: Setting<string> = {
  key: 'tls',
  kind: kinds.folder,
  group: 'security',
  about:
    'Use TLS on the client and peer ports, with the files in this folder (quorate certs creates them): ' +
    `${TLS_FILES.cert}, ${TLS_FILES.key} and ${TLS_FILES.ca}. The common name in ${TLS_FILES.cert} must equal --id. ` +
    `The node accepts certificates signed by ${TLS_FILES.ca}, except those listed in ${TLS_FILES.revoked}. ` +
    'Changed files are reloaded.',
  fallback: { type: 'derived', from: 'none: no encryption' },
};

export const ACCESS_TOKENS: Setting<string> = {
  key: 'accessTokens',
  kind: kinds.file,
  group: 'security',
  about:
    'File with the hashes of access tokens, which clients may use instead of a certificate. quorate access-token adds one. Use the same ' +
    'file on every node. Reloaded when it changes.',
  fallback: { type: 'derived', from: 'none' },
};

export const ACCESS_RULES: Setting<string> = {
  key: 'accessRules',
  kind: kinds.file,
  group: 'security',
  about:
    'File with the access rules, which say what each principal may do; the same on every node. quorate access check FILE ' +
    'checks it. Reloaded when it changes.',
  fallback: { type: 'derived', from: 'none: every principal may do everything' },
};
