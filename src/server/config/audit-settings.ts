/** The settings of the audit log. They are rows of the table in table.ts. */
import { parseKeyRange } from './key-patterns.ts';
import * as kinds from './setting-kinds.ts';
import type { Setting } from './setting-types.ts';

const keys: kinds.SettingKind<string> = {
  metavar: 'KEYS',
  parse: (raw) =>
    typeof raw === 'string' && parseKeyRange(raw) !== null
      ? { ok: true, value: raw }
      : { ok: false, rule: 'a key such as config/db, or a prefix such as config/*' },
  show: (value) => value,
};

export const AUDIT_FILE: Setting<string> = {
  key: 'auditFile',
  kind: kinds.file,
  group: 'security',
  about:
    'Path to the audit log, which records administrative actions, logins and rejected requests, each with the client’s identity. ' +
    'The node appends to the file, and creates a new one if the file is moved away.',
  fallback: { type: 'derived', from: 'none: audit events go to the server log at level info' },
};

export const AUDIT_WRITES: Setting<readonly string[]> = {
  key: 'auditWrites',
  kind: kinds.listOf(keys, 'KEYS,…'),
  group: 'security',
  about:
    'Also record writes to these keys in the audit log. Accepts keys or prefixes, such as config/*. Empty by ' +
    'default, because every audited write adds a log line.',
  fallback: { type: 'value', value: [] },
};

export const AUDIT_READS: Setting<readonly string[]> = {
  key: 'auditReads',
  kind: kinds.listOf(keys, 'KEYS,…'),
  group: 'security',
  about:
    'Also audit requests that can reveal these keys: reads, watches, and writes that compare or return them.',
  fallback: { type: 'value', value: [] },
};
