import { ERROR_CODES, ERROR_DESCRIPTIONS, isErrorCode } from '../../../src/wire/errors.ts';
import { markdownTable } from './markdown-table.ts';

/** Generates docs/reference/errors.md. Its text is here, and its table comes from the code. */
export function errorsPage(): string {
  const names = Object.keys(ERROR_CODES).filter(isErrorCode);
  const codes = names.map((code) => {
    const { retryable, outcome } = ERROR_CODES[code];
    return [`\`${code}\``, retryable ? 'yes' : 'no', outcome, ERROR_DESCRIPTIONS[code]];
  });
  return [
    ABOUT,
    markdownTable(['code', 'retryable', 'outcome', 'meaning'], codes),
    DETAILS,
    markdownTable(['field', 'unit', 'with', 'meaning'], DETAIL_ROWS),
  ].join('\n');
}

const ABOUT = `# Error codes

Every error of Quorate has one of these codes, in the SDK (\`QuorateError\`), the CLI, over HTTP and in the protocol. Codes
are stable. Messages may change, so applications should not compare them.

- **retryable**: the same call may succeed later, or on another node.
- **outcome**: what is known about the effect of a write. \`not-applied\`: it has not taken effect and never will.
  \`applied\`: the write took effect. \`unknown\`: it may have taken effect, or still may. The table has the default for each
  code. Applications should use \`error.outcome\`, which can differ: after a broken connection it is \`unknown\`.
`;

const DETAILS = `## Details

\`error.details\` has additional fields, depending on the error.
`;

const DETAIL_ROWS: readonly (readonly string[])[] = [
  ['`leader`', 'node id', 'any error of a node', 'The leader, as far as that node knows.'],
  [
    '`retryAfterMs`',
    'ms',
    '`OVERLOADED`, `NO_SPACE`, a node that is not serving yet',
    'The time to wait before the next attempt.',
  ],
  [
    '`currentRevision`',
    'revision',
    '`CONFLICT`',
    'The current `modRevision` of the key; 0 if it does not exist.',
  ],
  ['`current`', 'token', '`FENCED`', 'The valid token; 0 if the lock is free.'],
  [
    '`operation`',
    '',
    'a write of unknown outcome',
    'The argument for `db.resolve` and `quorate resolve`, which find out the result.',
  ],
  ['`limit`', 'bytes or count', '`…_TOO_LARGE`, where known', 'The limit.'],
  ['`actual`', 'bytes or count', '`…_TOO_LARGE`, where known', 'The requested size or number.'],
  ['`compactRevision`', 'revision', '`COMPACTED`', 'The oldest revision that can be read.'],
  ['`revision`', 'revision', '`FUTURE_REVISION`', 'The present revision of the store.'],
  ['`ageMs`', 'ms', '`TOO_STALE`', 'The maximum age of the state; missing if the node does not know it.'],
  ['`at`', '', "a transaction's", 'The position of the failed operation, such as `do[1].otherwise[0]`.'],
  ['`hint`', '', 'any', 'What to do. The CLI prints it after `hint:`.'],
];
