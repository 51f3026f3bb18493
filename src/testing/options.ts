/** Checks the options of `startTestCluster`. The table of settings checks the values in `settings`. */
import { inspect } from 'node:util';
import { QuorateError } from '../wire/errors.ts';
import { RESERVED_SETTINGS, type TestClusterOptions, type TestSettings } from './contract.ts';

const SIZES = [1, 3, 5];
/** The pages that jsdom and happy-dom pretend to be, in Jest and in vitest. */
const TEST_ORIGINS = ['http://localhost', 'http://localhost:3000'];
const EXAMPLE = 'for example startTestCluster({ nodes: 3, settings: { maxValueBytes: 1024 } })';

export interface CheckedOptions {
  readonly nodes: number;
  readonly settings: TestSettings;
}

/** Returns the options with their defaults. Throws CONFIG_INVALID. */
export function checkOptions(options: TestClusterOptions): CheckedOptions {
  requireObject('the argument of startTestCluster', options);
  const { nodes = 1, settings = {}, ...others } = options;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    throw optionError(`"${unknown}" is not an option of startTestCluster; allowed: nodes, settings`);
  if (!SIZES.includes(nodes)) throw optionError(`nodes is ${inspect(nodes)}; allowed: ${SIZES.join(', ')}`);
  requireObject('settings', settings);
  const reserved = [...RESERVED_SETTINGS, 'port'].find((key) => key in settings);
  if (reserved !== undefined) {
    const hint = 'startNode of quorate/server takes every setting';
    throw optionError(`a test cluster chooses the setting "${reserved}" itself`, hint);
  }
  // A test needs little disk space, so it must not wait for the reserve that protects a real node.
  const { logLevel = 'silent', diskReserveBytes = 0, allowedOrigins = TEST_ORIGINS } = settings;
  return { nodes, settings: { ...settings, logLevel, diskReserveBytes, allowedOrigins } };
}

function requireObject(name: string, value: unknown): void {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw optionError(`${name} is ${inspect(value)}; allowed: an object`);
}

function optionError(message: string, hint = EXAMPLE): QuorateError {
  return new QuorateError('CONFIG_INVALID', message, { details: { hint } });
}
