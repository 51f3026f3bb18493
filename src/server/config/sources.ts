/**
 * Finds the value of each setting. A flag takes precedence over a variable, then the configuration file, then
 * the default. Unknown keys are errors, because a misspelled setting must not be ignored.
 */
import { inspect } from 'node:util';

import { findMisleadingText } from '../../base/misleading-text.ts';
import type { JsonError } from '../../input/strict-json.ts';
import { isPemText } from '../../input/text-file.ts';
import { trimFileValue } from '../../input/trim-file-value.ts';
import { errorWithHint, QuorateError } from '../../wire/errors.ts';
import { isServiceVariable, toEnvName, toFlagName } from './flag-and-env-names.ts';
import {
  isSettingKey,
  SETTING_KEYS,
  SETTINGS_BY_KEY,
  type SettingKey,
  type SettingTypes,
  type SettingValues,
} from './setting-definitions.ts';
import type { Setting, SettingRow } from './setting-types.ts';
import { closestSpelling } from './spelling.ts';
import { isInUse } from './values-in-use.ts';

export interface SettingsInput {
  /** The flags on the command line, by key; undefined for a flag that is not given. */
  readonly flags?: Readonly<Record<string, unknown>>;
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly file?: SettingsFile | null;
  /** The settings that a program has passed to a function, such as `startNode`. */
  readonly options?: SettingsOptions;
  /**
   * The machine's memory, or the container's limit if that is lower. If omitted, memory counts as unlimited.
   */
  readonly memoryBytes?: number;
  /** The limit of V8's heap. If omitted, it counts as unlimited. */
  readonly heapBytes?: number;
  /** Whether the node already runs with a misleading value. By default, the files of this machine decide. */
  readonly isInUse?: typeof isInUse;
}

export interface SettingsFile {
  readonly path: string;
  readonly content: unknown;
  /** The error for each key that is repeated, or whose value repeats a field. */
  readonly repetitions?: ReadonlyMap<string, JsonError>;
}

export interface SettingsOptions {
  /** How errors name the options, such as `the options of startNode`. */
  readonly name: string;
  readonly values: object;
  /** The function's own options, which are not settings. They are suggested for a misspelled key. */
  readonly otherKeys?: readonly string[];
}

export interface SettingSource {
  readonly from: 'flag' | 'variable' | 'file' | 'option' | 'default';
  /** The name of the flag, the variable, the file or the options. */
  readonly name: string;
}

interface GivenValue {
  readonly raw: unknown;
  readonly source: SettingSource;
  readonly repetition?: JsonError | undefined;
}

export interface EffectiveSetting {
  readonly key: string;
  /** The value, formatted for display; null if the setting is required but not given. */
  readonly value: string | null;
  readonly source: SettingSource;
}

const VARIABLES = SETTING_KEYS.map(toEnvName);
const URL_LOGIN = /(?<=:\/\/)\S*@/gu;
const DEFAULT: SettingSource = { from: 'default', name: 'default' };

/**
 * The settings from all sources, by key. The constructor throws for unknown keys, for PEM text, and for
 * misleading values.
 */
export class UserSettings {
  readonly #given = new Map<string, GivenValue>();
  readonly #options: SettingsOptions | undefined;

  constructor(input: SettingsInput) {
    const { flags = {}, env = {}, file = null, options } = input;
    this.#options = options;
    if (options !== undefined) this.#addOptions(options);
    if (file !== null) this.#addFile(file);
    this.#addVariables(env);
    for (const [key, raw] of Object.entries(flags)) {
      if (raw === undefined) continue;
      if (!isSettingKey(key)) {
        throw unknownSettingError(toFlagName(key), closestSpelling(key, SETTING_KEYS), toFlagName);
      }
      this.#given.set(key, { raw, source: { from: 'flag', name: toFlagName(key) } });
    }
    for (const key of SETTING_KEYS) this.#check(key, input.isInUse ?? isInUse);
  }

  #check(key: SettingKey, isUsed: typeof isInUse): void {
    const given = this.#given.get(key);
    if (given === undefined) return;
    if (isPemText(inspect(given.raw))) {
      const message = `${key} (from ${given.source.name}) does not accept PEM text`;
      throw errorWithHint('CONFIG_INVALID', message, 'pass a path instead');
    }
    const { kind }: Setting<unknown> = SETTINGS_BY_KEY[key];
    const parsed = kind.parse(given.raw);
    if (!parsed.ok) throw invalidValueError(key, given, parsed.rule);
    const error = misleadingValueError(key, given, kind.whyMisleading?.(parsed.value) ?? null);
    if (error !== null && !isUsed(key, parsed.value, this.#given.get('data')?.raw)) throw error;
  }

  #addOptions({ name, values, otherKeys = [] }: SettingsOptions): void {
    for (const [key, raw] of Object.entries(values)) {
      if (!isSettingKey(key)) {
        throw unknownSettingError(
          `"${key}" in ${name}`,
          closestSpelling(key, [...SETTING_KEYS, ...otherKeys]),
          quote,
        );
      }
      if (raw !== undefined) this.#given.set(key, { raw, source: { from: 'option', name } });
    }
  }

  /**
   * Adds the settings of a configuration file. Keys that begin with `//` are skipped: they stand in for
   * comments.
   */
  #addFile({ path, content, repetitions }: SettingsFile): void {
    if (typeof content !== 'object' || content === null || Array.isArray(content)) {
      throw new QuorateError('CONFIG_INVALID', `${path} is not a JSON object of settings`);
    }
    for (const [key, raw] of Object.entries(content)) {
      if (key.startsWith('//')) continue;
      if (!isSettingKey(key)) {
        throw unknownSettingError(`"${key}" in ${path}`, closestSpelling(key, SETTING_KEYS), quote);
      }
      this.#given.set(key, { raw, source: { from: 'file', name: path }, repetition: repetitions?.get(key) });
    }
  }

  /**
   * Adds the settings from environment variables. An empty variable counts as not set, because container
   * definitions often have empty variables. An unknown QUORATE_ variable is an error only if it looks like a
   * misspelled setting. Others are ignored, because scripts and platforms use the prefix too.
   */
  #addVariables(env: Readonly<Record<string, string | undefined>>): void {
    for (const key of SETTING_KEYS) {
      const variable = toEnvName(key);
      // A value from a file of variables or from a Kubernetes secret often ends with a line break.
      const raw = trimFileValue(env[variable] ?? '');
      if (raw !== '') {
        this.#given.set(key, { raw, source: { from: 'variable', name: variable } });
      }
    }
    for (const variable of Object.keys(env)) {
      if (!variable.startsWith('QUORATE_') || VARIABLES.includes(variable) || isUnrelatedVariable(variable)) {
        continue;
      }
      const word = variable.slice('QUORATE_'.length);
      const known = SETTING_KEYS.map((key) => toEnvName(key).slice('QUORATE_'.length));
      const meant = closestSpelling(word, known) ?? known.find((each) => outlineOf(each) === outlineOf(word));
      if (meant !== undefined) throw unknownSettingError(variable, meant, (each) => `QUORATE_${each}`);
    }
  }

  sourceOf(key: string): SettingSource {
    return this.#given.get(key)?.source ?? DEFAULT;
  }

  /**
   * Returns the validated value that the user gave for the setting. If the user gave none, returns the
   * setting's fixed default, or undefined if it has no fixed default.
   */
  get<K extends SettingKey>(key: K): SettingTypes[K] | undefined {
    const setting: Setting<SettingTypes[K]> = SETTINGS_BY_KEY[key];
    const given = this.#given.get(key);
    if (given === undefined) return setting.fallback.type === 'value' ? setting.fallback.value : undefined;
    const parsed = setting.kind.parse(given.raw);
    if (parsed.ok) return parsed.value;
    throw invalidValueError(key, given, parsed.rule);
  }

  /**
   * Returns the validated value of the setting, or its default. Throws CONFIG_INVALID if there is neither.
   */
  require<K extends SettingKey>(key: K, flagAdvice = ''): SettingTypes[K] {
    const value = this.get(key);
    if (value !== undefined) return value;
    const { kind, about } = SETTINGS_BY_KEY[key];
    const hint =
      this.#options === undefined
        ? `set ${toFlagName(key)} ${kind.metavar}, ${toEnvName(key)}, or "${key}" in a --config file${flagAdvice}`
        : `set "${key}" in ${this.#options.name}`;
    throw errorWithHint('CONFIG_INVALID', `${key} is not set. ${about}`, hint);
  }

  /** Returns the values of the given settings. Throws CONFIG_INVALID if one is invalid. */
  pick<K extends SettingKey>(keys: readonly K[]): Pick<SettingValues, K> {
    const values: object = Object.fromEntries(keys.map((key) => [key, this.get(key) ?? null]));
    // oxlint-disable-next-line typescript/no-unsafe-type-assertion -- `fromEntries` loses the type of each key
    return values as Pick<SettingValues, K>;
  }

  effective(row: SettingRow): EffectiveSetting {
    const { key, fallback } = row;
    const given = this.#given.get(key);
    if (given === undefined) return { key, value: formatDefault(fallback), source: DEFAULT };
    const checked = row.check(given.raw);
    if (!checked.ok) throw invalidValueError(key, given, checked.rule);
    return { key, value: checked.value, source: given.source };
  }
}

function formatDefault(fallback: SettingRow['fallback']): string | null {
  if (fallback.type === 'required') return null;
  return fallback.type === 'value' ? fallback.value : `(${fallback.from})`;
}

/**
 * Returns true for a QUORATE_ variable that is not a node setting: it belongs to another command, or
 * Kubernetes creates it for a Service.
 */
function isUnrelatedVariable(variable: string): boolean {
  return (
    isServiceVariable(variable) ||
    /^QUORATE_(?:CONFIG|ENDPOINTS|ACCESS_TOKEN|USER|FROM_USER|TO_USER|OUTPUT|TIMEOUT|CONTEXT)$/.test(variable)
  );
}

const LITERAL_HINT =
  'correct the value: it is read literally, and neither docker --env-file nor a JSON file removes quotes, spaces and comments or expands variables';

function invalidValueError(key: string, given: GivenValue, rule: string): QuorateError {
  const message = `${describeValue(key, given)}; allowed: ${rule}`.replaceAll(URL_LOGIN, '');
  const problem = typeof given.raw === 'string' ? findMisleadingText(given.raw) : null;
  if (problem === null) return new QuorateError('CONFIG_INVALID', message);
  return errorWithHint('CONFIG_INVALID', `${message}. The value ${problem}`, LITERAL_HINT);
}

function misleadingValueError(key: string, given: GivenValue, problem: string | null): QuorateError | null {
  const { repetition, source } = given;
  if (repetition !== undefined) {
    const message = `${key} is ambiguous in ${source.name}, ${repetition.message}`;
    return errorWithHint('CONFIG_INVALID', message, 'keep only one of the values');
  }
  if (problem === null) return null;
  return errorWithHint('CONFIG_INVALID', `${describeValue(key, given)}, which ${problem}`, LITERAL_HINT);
}

function describeValue(key: string, { raw, source }: GivenValue): string {
  const where =
    source.from === 'file' || source.from === 'option' ? ` in ${source.name}` : ` (from ${source.name})`;
  // The SDK's option `tls` is an object with a private key, and is sometimes passed to a node by mistake.
  if (key === 'tls' && typeof raw === 'object' && raw !== null) return `${key} is an object${where}`;
  if (typeof raw === 'string') return `${key} is ${raw.includes('"') ? `'${raw}'` : `"${raw}"`}${where}`;
  // An option may have a value that JSON cannot show, such as NaN or a bigint.
  return `${key} is ${source.from === 'option' ? inspect(raw) : JSON.stringify(raw)}${where}`;
}

function unknownSettingError(
  what: string,
  meant: string | null,
  name: (key: string) => string,
): QuorateError {
  const hint =
    meant === null ? 'run quorate config print to list all settings' : `did you mean ${name(meant)}?`;
  return errorWithHint('CONFIG_INVALID', `${what} is not a setting`, hint);
}

function quote(key: string): string {
  return `"${key}"`;
}

/**
 * Reduces a name with a unit to its first word and the unit, so that `HISTORY_MAX_MS` matches
 * `HISTORY_RETENTION_MS`.
 */
function outlineOf(name: string): string {
  return name.replace(/_.*_(MS|BYTES)$/u, '_$1');
}
