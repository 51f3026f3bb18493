import { Readable } from 'node:stream';
import stringWidth from 'string-width';
import { describe, expect, test } from 'vitest';

import { bytesToPrintableText } from '../../../src/cli/terminal/bytes-to-text.ts';
import { EXIT, exitCodeOf } from '../../../src/cli/terminal/exit-codes.ts';
import { removeInBatches } from '../../../src/cli/terminal/filter-and-remove.ts';
import { formatError } from '../../../src/cli/terminal/format-error.ts';
import type { OutputFormat, OutputRow } from '../../../src/cli/terminal/output.ts';
import { Output } from '../../../src/cli/terminal/output.ts';
import { Progress } from '../../../src/cli/terminal/progress.ts';
import { columnWidths, formatTableRow } from '../../../src/cli/terminal/table.ts';
import { bytesToJson } from '../../../src/wire/bytes/json-bytes.ts';
import type { ErrorCode } from '../../../src/wire/errors.ts';
import { ERROR_CODES, QuorateError } from '../../../src/wire/errors.ts';
import { fakeIo } from './fake-io.ts';

function row(key: string, value: string): OutputRow {
  return { json: { key, value }, raw: `${key}\t${value}`, cells: [key, value] };
}

async function shown(
  format: OutputFormat,
  use: (out: Output) => Promise<unknown>,
  { columns, lines = false }: { columns?: number; lines?: boolean } = {},
): Promise<string> {
  const io = fakeIo(columns === undefined ? {} : { columns });
  await use(new Output(io.stdout, { format, color: false, lines }));
  return io.captured.out();
}

describe('a table', () => {
  test('is aligned by the visible width, also with wide and combining characters', async () => {
    const text = await shown('table', (out) =>
      out.printMany(['KEY', 'VALUE'], [row('日本', 'a'), row('e\u0301', 'b'), row('plain', 'c')]),
    );
    expect(text).toBe('KEY    VALUE\n日本   a\ne\u0301      b\nplain  c\n');
  });

  test('fits the terminal: the widest column is shortened first, with an ellipsis', async () => {
    const text = await shown(
      'table',
      (out) => out.printMany(['KEY', 'VALUE'], [row('short', 'x'.repeat(100))]),
      {
        columns: 30,
      },
    );
    const lines = text.trimEnd().split('\n');
    expect(lines[1]).toBe(`short  ${'x'.repeat(22)}…`);
    expect(Math.max(...lines.map((line) => stringWidth(line)))).toBe(30);
  });

  test.each(['✅', '⚡', '⭐', '🇩🇪', '漢', 'é'])(
    'gives %s the same width as a terminal does',
    (character) => {
      const places = character === 'é' ? 1 : 2;
      const line = formatTableRow([character, 'b'], columnWidths([['four', 'b']]));
      expect(line).toBe(`${character}${' '.repeat(4 - places + 2)}b`);
      expect(formatTableRow([character.repeat(20)], [12], 12)).toBe(
        `${character.repeat(places === 2 ? 5 : 11)}…`,
      );
    },
  );

  test('never gets too narrow to read', () => {
    const widths = columnWidths([['x'.repeat(50), 'y'.repeat(50)]], 10);
    expect(widths).toEqual([12, 12]);
    expect(formatTableRow(['x'.repeat(50), 'y'], widths, 10)).toBe(`${'x'.repeat(11)}…  y`);
  });

  test('with hundreds of rows has one header and the same column widths throughout', async () => {
    const rows = Array.from({ length: 450 }, (_, index) => row(`k${index}`, `v${index}`));
    const lines = (await shown('table', (out) => out.printMany(['KEY', 'VALUE'], rows)))
      .trimEnd()
      .split('\n');
    expect(lines).toHaveLength(451);
    expect(lines.filter((line) => line.startsWith('KEY'))).toHaveLength(1);
    expect(new Set(lines.slice(1).map((line) => line.indexOf('v')))).toEqual(new Set([6]));
  });

  test('is not shortened in a pipe, and one very long cell does not widen all other rows', async () => {
    const long = 'x'.repeat(1_000_000);
    const rows = Array.from({ length: 250 }, (_, index) => ({
      ...row(`k${index}`, ''),
      cells: [`k${index}`, index === 7 ? long : 'short', '1'],
    }));
    const text = await shown('table', (out) => out.printMany(['KEY', 'VALUE', 'REVISION'], rows));
    expect(text).toContain(`${long}  1\n`);
    expect(text.length).toBeLessThan(long.length + 250 * 120);
  });

  test('contains no cell that moves the cursor, whatever its source is', async () => {
    const cells = ['a\u001b[2Jb', 'c\u202ed'];
    const evil = { json: null, raw: '', cells };
    const clean = 'a\\x1b[2Jb  c\\u{202e}d\n';
    expect(await shown('table', (out) => out.printOne(evil))).toBe(clean);
    expect(await shown('table', (out) => out.printMany(['A', 'B'], [evil]))).toContain(clean);
  });

  test('stored data cannot move the cursor or change colors', () => {
    expect(bytesToPrintableText(Buffer.from('a\u001b[31mb\n\tc\u202ed\u0000'))).toBe(
      'a\\x1b[31mb\\n\\tc\\u{202e}d\\x00',
    );
    expect(bytesToPrintableText(Uint8Array.of(0xff, 0xfe))).toBe('b64://4=');
  });
});

test('JSON has one object per line, and bytes that are not UTF-8 are base64', async () => {
  expect(await shown('json', (out) => out.printMany([], [row('a', '1'), row('b', '2')]))).toBe(
    '{"key":"a","value":"1"}\n{"key":"b","value":"2"}\n',
  );
  expect(bytesToJson(Uint8Array.of(0xff))).toEqual({ b64: '/w==' });
  expect(bytesToJson(Buffer.from('\ufeffbom'))).toBe('\ufeffbom');
});

test('a raw value is printed exactly as stored, with an additional line break on a terminal', async () => {
  const value = { json: {}, raw: Buffer.from('no newline'), cells: [] };
  expect(await shown('raw', (out) => out.printOne(value))).toBe('no newline');
  expect(await shown('raw', (out) => out.printOne(value), { lines: true })).toBe('no newline\n');
});

describe('a failure', () => {
  test('is printed as one line with its code, and a hint', () => {
    const error = new QuorateError('CONFLICT', 'the key is at revision 7', {
      details: { currentRevision: 7 },
    });
    expect(formatError(error, false)).toBe(
      'error[CONFLICT]: the key is at revision 7\nhint: read the key again and retry if the change still applies\n',
    );
    expect(JSON.parse(formatError(error, true))).toEqual({
      code: 'CONFLICT',
      message: 'the key is at revision 7',
      outcome: 'not-applied',
      retryable: false,
      currentRevision: 7,
    });
  });

  test('cannot move the cursor or change colors, whatever a node has sent', () => {
    const error = new QuorateError('UNAVAILABLE', 'it says \u001b]0;x\u0007\nand more', {
      details: { hint: 'type \u202ethis' },
    });
    expect(formatError(error, false)).toBe(
      'error[UNAVAILABLE]: it says \\x1b]0;x\\x07\\nand more\nhint: type \\u{202e}this\n',
    );
  });

  test('says if the result is unknown', () => {
    const error = new QuorateError('TIMEOUT', 'no response within 3 s', { outcome: 'unknown' });
    expect(formatError(error, false)).toContain('the outcome of the operation is unknown');
  });

  test.each([
    ['NOT_FOUND', 'not-applied', EXIT.notFound],
    ['CONFLICT', 'not-applied', EXIT.conflict],
    ['INVALID_ARGUMENT', 'not-applied', EXIT.usage],
    ['NO_QUORUM', 'not-applied', EXIT.unavailable],
    ['TIMEOUT', 'not-applied', EXIT.unavailable],
    ['TIMEOUT', 'unknown', EXIT.unknown],
    ['UNAVAILABLE', 'unknown', EXIT.unknown],
    ['NOT_BOOTSTRAPPED', 'unknown', EXIT.unknown],
    ['CONFLICT', 'unknown', EXIT.unknown],
    ['UNAUTHENTICATED', 'unknown', EXIT.unknown],
    ['LOCK_LOST', 'unknown', EXIT.lockLost],
    ['ABORTED', 'unknown', EXIT.interrupted],
    ['IO_FAILED', 'unknown', EXIT.unhealthy],
    ['ADDRESS_IN_USE', 'not-applied', EXIT.failed],
  ] as const)('with code %s and outcome %s has the expected exit code', (code, outcome, exit) => {
    expect(exitCodeOf(new QuorateError(code, 'x', { outcome }))).toBe(exit);
  });

  test('never exits with code 0', () => {
    for (const code of Object.keys(ERROR_CODES).filter(isCode)) {
      expect(exitCodeOf(new QuorateError(code, 'x')), code).toBeGreaterThan(0);
    }
  });
});

function isCode(name: string): name is ErrorCode {
  return Object.hasOwn(ERROR_CODES, name);
}

test.for([
  { removable: [], outcome: 'not-applied' },
  { removable: [2], outcome: 'unknown' },
])(
  'a bulk removal that fails after removing $removable has the outcome $outcome',
  async ({ removable, outcome }) => {
    const remove = (id: number): Promise<boolean> =>
      new Set<number>(removable).has(id)
        ? Promise.resolve(true)
        : Promise.reject(new QuorateError('NO_QUORUM', 'no leader'));
    using task = new Progress().start({ label: 'removing' });
    await expect(removeInBatches(Readable.from([1, 2]), remove, task)).rejects.toMatchObject({ outcome });
  },
);
