/** The type of a row in the table of settings. */
import type { ParsedSetting, SettingKind } from './setting-kinds.ts';

export interface Setting<T> {
  readonly kind: SettingKind<T>;
  readonly group: 'node' | 'listening' | 'security' | 'timing' | 'limits' | 'history';
  /** One or two sentences for the help: what the setting does, and the reason for its default. */
  readonly about: string;
  readonly fallback: SettingDefault<T>;
}

export type SettingDefault<T> =
  | { readonly type: 'value'; readonly value: T }
  /** The default follows from other settings; `from` describes how. */
  | { readonly type: 'derived'; readonly from: string }
  | { readonly type: 'required' };

/**
 * A setting with its value type erased, so that all settings fit in one list. It can still be validated and
 * printed.
 */
export interface SettingRow extends Pick<Setting<unknown>, 'group' | 'about'> {
  readonly key: string;
  readonly metavar: string;
  readonly fallback: SettingDefault<string>;
  /** Validates a raw value. Returns it formatted as on a command line, or the rule that it violates. */
  check(raw: unknown): ParsedSetting<string>;
}

export function toSettingRow<T>(key: string, { group, about, kind, fallback }: Setting<T>): SettingRow {
  return {
    key,
    group,
    about,
    metavar: kind.metavar,
    fallback: fallback.type === 'value' ? { type: 'value', value: kind.show(fallback.value) } : fallback,
    check: (raw) => {
      const parsed = kind.parse(raw);
      return parsed.ok ? { ok: true, value: kind.show(parsed.value) } : parsed;
    },
  };
}
