/**
 * Checks that every flag, variable, setting and HTTP parameter uses the same grammar for durations and sizes.
 */
import type { Command } from 'commander';
import { describe, expect, test } from 'vitest';

import { type ParamSchemas, parseQuery } from '../../../src/admin/params.ts';
import { ROUTES } from '../../../src/admin/routes.ts';
import { MAX_TIMER_MS } from '../../../src/base/clock.ts';
import { parseQuantity } from '../../../src/base/units.ts';
import { applyEnvVariables } from '../../../src/cli/arguments/flags.ts';
import { buildProgram } from '../../../src/cli/program.ts';
import { toFlagName } from '../../../src/server/config/flag-and-env-names.ts';
import { SETTINGS } from '../../../src/server/config/setting-definitions.ts';
import { fakeIo } from '../cli/fake-io.ts';

interface Input {
  readonly name: string;
  readonly parse: (text: string) => unknown;
}

function inputsOf(command: Command, path: string): readonly Input[] {
  const inputs: Input[] = command.registeredArguments.map((argument) => ({
    name: `${path} <${argument.name()}>`,
    parse: (text) => argument.parseArg?.(text, undefined),
  }));
  for (const option of command.options) {
    // The flag of a setting passes its text on to the settings table.
    if (option.parseArg === undefined && SETTINGS.some(({ key }) => toFlagName(key) === option.long)) {
      continue;
    }
    const name = `${path} ${option.flags}`;
    inputs.push({ name, parse: (text) => option.parseArg?.(text, undefined) });
    const variable = /\[(QUORATE_\w+)\]$/u.exec(option.description)?.[1];
    if (variable === undefined) continue;
    inputs.push({
      name: `${variable} of ${name}`,
      parse: (text) => {
        const fresh = command.createCommand().addOption(option);
        applyEnvVariables(fresh, { [variable]: text });
        return fresh.getOptionValue(option.attributeName());
      },
    });
  }
  return [...inputs, ...command.commands.flatMap((each) => inputsOf(each, `${path} ${each.name()}`))];
}

const INPUTS: readonly Input[] = [
  ...inputsOf(
    buildProgram(fakeIo(), () => {}),
    'quorate',
  ),
  ...SETTINGS.map(
    (row): Input => ({
      name: `setting ${row.key}`,
      parse: (text) => {
        const parsed = row.check(text);
        return parsed.ok ? Number(parsed.value) : null;
      },
    }),
  ),
  ...Object.entries<{ readonly params: ParamSchemas }>(ROUTES).flatMap(([route, { params }]) =>
    Object.entries(params).map(
      ([name, schema]): Input => ({
        name: `HTTP ${route} ${name}`,
        parse: (text) => parseQuery({ [name]: schema }, new URLSearchParams({ [name]: text }))[name],
      }),
    ),
  ),
];

/** Returns null if the input rejects the text. */
function valueOf({ parse }: Input, text: string): unknown {
  try {
    return parse(text);
  } catch (error) {
    expect(error).toHaveProperty(
      'code',
      expect.stringMatching(/^(INVALID_ARGUMENT|commander\.invalidArgument)$/u),
    );
    return null;
  }
}

/** Returns the unit that the name states, in milliseconds or bytes. */
function namedUnitOf({ name }: Input): number | undefined {
  if (name.includes('--minutes')) return 60_000;
  if (name.includes('--days')) return 86_400_000;
  return /Ms$|-ms |bytes/iu.test(name) ? 1 : undefined;
}

const DURATIONS = INPUTS.filter(({ name }) =>
  /<TIME>|Ms$|-(ms|seconds|minutes|hours|days|timeout|ttl) /u.test(name),
);
const SIZES = INPUTS.filter(({ name }) => /bytes|-size /iu.test(name));

/** Each row spells one value in several units, the smallest first. Every input accepts at least one row. */
const DURATION_ROWS = [
  ['4320ms', '4.32s', '0.072m', '0.0012h', '0.00005d', '4.32 s'],
  ['172800000ms', '172800s', '2880m', '48h', '2d'],
  ['86400ms', '86.4s', '1.44m', '0.024h', '0.001d'],
];
const SIZE_ROWS = [
  ['16384B', '16KiB', '0.015625MiB', '16 KiB'],
  ['16777216B', '16384KiB', '16MiB', '0.015625GiB', '0.0000152587890625TiB'],
];

describe.each([
  { quantity: 'duration', inputs: DURATIONS, rows: DURATION_ROWS },
  { quantity: 'size', inputs: SIZES, rows: SIZE_ROWS },
])('a $quantity', ({ inputs, rows }) => {
  test.each(inputs)('$name accepts every unit, and a bare number only if its name has a unit', (input) => {
    const row = rows.find(([first = '']) => valueOf(input, first) !== null) ?? [];
    const [first = ''] = row;
    expect(row).not.toEqual([]);
    const unit = namedUnitOf(input);
    const value = Number.parseInt(first, 10) / (unit ?? 1);
    for (const text of row) expect(valueOf(input, text), text).toBe(value);
    expect(valueOf(input, String(value))).toBe(unit === undefined ? null : value);
    for (const text of [
      `-${first}`,
      `${first}x`,
      first + first,
      '4e3',
      '4S',
      '16KB',
      '9'.repeat(20) + first,
    ]) {
      expect(valueOf(input, text), text).toBeNull();
    }
  });
});

test('no other input reads a unit', () => {
  const others = INPUTS.filter((input) => !DURATIONS.includes(input) && !SIZES.includes(input));
  for (const text of ['4s', '1h', '1MiB']) {
    expect(others.filter((input) => Number.isFinite(valueOf(input, text)))).toEqual([]);
  }
});

test('a duration that would overflow a timer is accepted only for lifetimes and ages', () => {
  const lifetimeOrAge =
    /ttl|--expires|push --delay|touch|lease grant|--days|Retention|HTTP \w+ (since|every|maxLag|maxStaleness|minUptime)Ms/iu;
  const delays = DURATIONS.filter(({ name }) => !lifetimeOrAge.test(name));
  expect(delays.filter((input) => valueOf(input, `${MAX_TIMER_MS + 1}ms`) !== null)).toEqual([]);
});

test.each([
  ['quorate get --timeout <TIME>', '1m', 60_000],
  ['QUORATE_TIMEOUT of quorate get --timeout <TIME>', '1m', 60_000],
  ['quorate put --ttl <TIME>', '7d', 604_800_000],
  ['quorate put --ttl <TIME>', '1.5s', 1_500],
  ['setting historyRetentionMs', '7d', 604_800_000],
  ['HTTP place replaceAfterMs', '999ms', null],
  ['HTTP place replaceAfterMs', '25h', null],
  ['HTTP place replaceAfterMs', 'soon', null],
])('%s reads %s as %s', (name, text, expected) => {
  const named = DURATIONS.filter((input) => input.name === name);
  expect(named.map((input) => valueOf(input, text))).toEqual([expected]);
});

test('decimal fractions are exact', () => {
  for (let ms = 0; ms < 3_000; ms += 1) expect(parseQuantity('duration', `${ms / 1_000}s`)).toBe(ms);
});

test.each(['', 's', '5', '0.5ms', '1.s', '1KiB', '1constructor', 'Infinitys'])(
  '"%s" is not a duration',
  (text) => {
    expect(parseQuantity('duration', text)).toBeNaN();
  },
);

test('a fraction of a large unit is rounded to whole bytes, and a fraction of a byte is rejected', () => {
  expect([parseQuantity('size', '1.2KiB'), parseQuantity('size', '1.2B')]).toEqual([1_229, Number.NaN]);
});
