/**
 * Decides whether a node already runs with a misleading value. Such a value is accepted, because a corrected
 * one would name another directory or another node.
 */
import { existsSync, readdirSync } from 'node:fs';

import type { SettingKey } from './setting-definitions.ts';

/** The settings that say where a node's data is, or that are checked against its stored identity. */
const IDENTITY_KEYS: ReadonlySet<SettingKey> = new Set(['data', 'id', 'cluster', 'peers']);

/** `value` is the parsed value of the setting, and `data` is the node's data directory as it was given. */
export function isInUse(key: SettingKey, value: unknown, data: unknown): boolean {
  if (IDENTITY_KEYS.has(key)) return typeof data === 'string' && hasNodeFiles(data);
  return (key === 'tls' || key === 'auditFile') && existsSync(String(value));
}

/** Any file of a node counts, so that a node that has lost its identity file can still repair itself. */
function hasNodeFiles(dir: string): boolean {
  try {
    return readdirSync(dir).some((name) => name.startsWith('quorate.'));
  } catch {
    return false;
  }
}
