/** Shows a value, and the difference between two values. */
import { diffLines } from 'diff';
import type { VNode } from 'preact';
import { useMemo } from 'preact/hooks';

import { formatSize } from '../../base/format.ts';
import { lineEndNames } from '../store/drafts.ts';
import { MAX_DISPLAY_CHARACTERS, toDisplayValue } from '../store/values.ts';
import { containsJson, cutBefore, escapeValue } from './text.tsx';

/** The limits of a comparison: the characters of each value, the time, and the lines that are shown. */
const DIFF = { characters: 2_000_000, timeoutMs: 200, lines: 400, lineCharacters: 1_000, context: 3 };
/** The characters of a long line that are shown before its first difference. */
const LEADING_CHARACTERS = 40;
const JSON_TOKEN = /("(?:[^"\\\n]|\\.)*":?|-?\d[\d.e+-]*|true|false|null)/iu;

export function ValueView({ bytes }: { readonly bytes: Uint8Array }): VNode {
  return useMemo(() => {
    const { kind, text: whole } = toDisplayValue(bytes);
    const isCut = whole.length > MAX_DISPLAY_CHARACTERS;
    const shown = whole.slice(0, cutBefore(whole, MAX_DISPLAY_CHARACTERS));
    // Among other line ends, a carriage return stays marked.
    const isCrlf = lineEndNames(shown).join() === 'CRLF';
    const text = isCrlf ? shown.replaceAll('\r\n', '\n') : shown;
    return (
      <>
        <pre class={`value ${kind.toLowerCase()}`} tabindex={0} aria-label="Value">
          {kind === 'JSON' ? highlight(text) : escapeValue(text)}
        </pre>
        <p class="quiet">
          {kind}
          {isCrlf && ' with CRLF line ends'}, {formatSize(bytes.length)}
          {isCut && `. Only the first ${MAX_DISPLAY_CHARACTERS.toLocaleString('en')} characters are shown`} ·{' '}
          <button
            type="button"
            class="link"
            onClick={() => downloadValue(new Blob([bytes.slice()]), 'value')}
          >
            Download
          </button>
        </p>
      </>
    );
  }, [bytes]);
}

function highlight(json: string): readonly VNode[] {
  return json.split(JSON_TOKEN).map((part, index) => {
    if (index % 2 === 0) return <>{escapeValue(part)}</>;
    return (
      <span class={part.endsWith(':') ? 'field' : part.startsWith('"') ? 'string' : 'literal'}>
        {escapeValue(part, true)}
      </span>
    );
  });
}

export function downloadValue(content: Blob, name: string): void {
  const href = URL.createObjectURL(new Blob([content], { type: 'application/octet-stream' }));
  Object.assign(document.createElement('a'), { href, download: name }).click();
  URL.revokeObjectURL(href);
}

interface DiffLine {
  readonly kind: 'added' | 'removed' | 'same' | 'skipped';
  readonly text: string;
  /** The first character that is shown. */
  readonly from: number;
}

const SIGNS = { added: '+', removed: '−', same: ' ', skipped: '⋯' } as const;

/** Shows the changed lines. An undefined value means that the key does not exist. */
export function DiffView({
  before,
  after,
}: Readonly<Record<'before' | 'after', Uint8Array | undefined>>): VNode {
  return useMemo(() => {
    const isJson = [before, after].some(
      (bytes) => bytes !== undefined && containsJson(toDisplayValue(bytes).text),
    );
    return (
      <div class="diff" tabindex={0} role="group" aria-label="Diff">
        {compare(before, after).map(({ kind, text, from }) => (
          <div class={kind}>
            <b>{SIGNS[kind]}</b>
            <span>
              {from > 0 && <mark>…</mark>}
              {escapeValue(
                text.slice(cutBefore(text, from), cutBefore(text, from + DIFF.lineCharacters)),
                isJson,
              )}
              {text.length > from + DIFF.lineCharacters && <mark>…</mark>}
            </span>
          </div>
        ))}
      </div>
    );
  }, [before, after]);
}

function compare(before: Uint8Array | undefined, after: Uint8Array | undefined): readonly DiffLine[] {
  const [old = '', next = ''] = [before, after].map((bytes) =>
    bytes === undefined ? '' : `${toDisplayValue(bytes, DIFF.characters).text}\n`,
  );
  if (old === next) {
    const isSame =
      before?.length === after?.length && before?.every((byte, at) => byte === after?.[at]) !== false;
    return [
      note(
        isSame
          ? 'No changes.'
          : 'The values differ only in whitespace, or in content that is too large to compare.',
      ),
    ];
  }
  const changes = diffLines(old, next, { timeout: DIFF.timeoutMs });
  if (changes === undefined) return [note('The diff is too large to display.')];
  const lines = changes.flatMap(({ value, added, removed }, index) => {
    const kind = added ? 'added' : removed ? 'removed' : 'same';
    // Removed lines are followed by the lines that replace them.
    const others = kind === 'same' ? undefined : changes[index + (added ? -1 : 1)];
    const counterparts = others?.added === true || others?.removed === true ? others.value.split('\n') : [];
    const all = value
      .slice(0, -1)
      .split('\n')
      .map((text, at): DiffLine => ({ kind, text, from: shownFrom(text, counterparts[at] ?? '') }));
    const skipped = all.length - 2 * DIFF.context;
    if (kind !== 'same' || skipped < 2) return all;
    return [...all.slice(0, DIFF.context), note(`${skipped} unchanged lines`), ...all.slice(-DIFF.context)];
  });
  return lines.length > DIFF.lines
    ? [...lines.slice(0, DIFF.lines), note(`${lines.length - DIFF.lines} more lines`)]
    : lines;
}

/** Returns where to begin showing a line, so that its first difference from `other` is not truncated. */
function shownFrom(line: string, other: string): number {
  if (Math.max(line.length, other.length) <= DIFF.lineCharacters) return 0;
  let same = 0;
  while (same < line.length && line[same] === other[same]) same += 1;
  return Math.max(0, same - LEADING_CHARACTERS);
}

function note(text: string): DiffLine {
  return { kind: 'skipped', text, from: 0 };
}
