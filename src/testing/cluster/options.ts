/** Checks the options and arguments of a test cluster. The table of settings checks the values in `settings`. */
import { inspect } from 'node:util';

import { MAX_TIMER_MS } from '../../base/clock.ts';
import { errorWithHint, invalidArgumentError, type QuorateError } from '../../wire/errors.ts';
import {
  type ContainerClusterOptions,
  RESERVED_SETTINGS,
  type TestClusterOptions,
  type TestSettings,
} from './contract.ts';

/** What each function accepts. */
const ALLOWED = {
  startTestCluster: { sizes: [1, 3, 5], keys: ['nodes', 'settings'] },
  startContainerCluster: { sizes: [3, 5], keys: ['nodes', 'settings', 'image'] },
} as const;
/** A single node would hide replication lag, such as a cache that is stale after a write. */
const DEFAULT_NODE_COUNT = 3;
/** The pages that jsdom and happy-dom pretend to be, in Jest and in vitest. */
const TEST_ORIGINS = ['http://localhost', 'http://localhost:3000'];

export interface CheckedOptions {
  /** The names of the nodes. */
  readonly ids: readonly string[];
  readonly settings: TestSettings;
  readonly image: string | undefined;
}

/** Returns the options of the function `caller` with their defaults. Throws CONFIG_INVALID. */
export function checkOptions(
  caller: keyof typeof ALLOWED,
  options: TestClusterOptions & Pick<ContainerClusterOptions, 'image'>,
): CheckedOptions {
  const { sizes, keys } = ALLOWED[caller];
  const example = `for example ${caller}({ nodes: 3, settings: { maxValueBytes: 1024 } })`;
  requireObject(`the argument of ${caller}`, options, example);
  const { nodes = DEFAULT_NODE_COUNT, settings = {}, image } = options;
  const unknown = Object.keys(options).find((key) => !keys.some((known) => known === key));
  if (unknown !== undefined) {
    throw optionError(`unknown option "${unknown}" for ${caller}; allowed: ${keys.join(', ')}`, example);
  }
  if (!sizes.some((size) => size === nodes)) {
    throw optionError(`nodes is ${inspect(nodes)}; allowed: ${sizes.join(', ')}`, example);
  }
  if (image !== undefined && (typeof image !== 'string' || image === '')) {
    throw optionError(`image is ${inspect(image)}; allowed: an image name`, "for example 'quorate:latest'");
  }
  requireObject('settings', settings, example);
  const reserved = [...RESERVED_SETTINGS, 'port'].find((key) => key in settings);
  if (reserved !== undefined) {
    const hint = 'use startNode from quorate-kv/server to control all settings';
    throw optionError(`the setting "${reserved}" is managed by the test cluster`, hint);
  }
  // A test needs little disk space, so it must not wait for the reserve that protects a real node.
  const { logLevel = 'silent', diskReserveBytes = 0, allowedOrigins = TEST_ORIGINS } = settings;
  const ids = Array.from({ length: nodes }, (_, index) => `n${index + 1}`);
  return { ids, image, settings: { ...settings, logLevel, diskReserveBytes, allowedOrigins } };
}

/** Throws INVALID_ARGUMENT unless `value` is a number of milliseconds from 0 to `maxMs`. */
export function checkDuration(name: string, value: unknown, maxMs = MAX_TIMER_MS): number {
  if (typeof value === 'number' && value >= 0 && value <= maxMs) return value;
  throw invalidArgumentError(`${name} is ${inspect(value)}; allowed: milliseconds from 0 to ${maxMs}`);
}

export function isPlainObject(value: unknown): value is object {
  return Object.prototype.toString.call(value) === '[object Object]';
}

function requireObject(name: string, value: unknown, hint: string): void {
  if (!isPlainObject(value)) {
    throw optionError(`${name} is ${inspect(value)}; allowed: an object`, hint);
  }
}

function optionError(message: string, hint: string): QuorateError {
  return errorWithHint('CONFIG_INVALID', message, hint);
}
