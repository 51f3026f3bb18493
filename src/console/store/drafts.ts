/** Converts between the bytes of a value and what the editor shows, without changing what was not edited. */
import { diffArrays } from 'diff';

import { encoder } from '../../wire/bytes/text-coders.ts';
import { tryDecodeText } from './values.ts';

export type ValueDraft =
  | TextDraft
  | { readonly format: 'base64'; readonly text: string }
  /** A value that is binary, or too large to type in. `fileName` is set if the user has uploaded it. */
  | { readonly format: 'bytes'; readonly bytes: Uint8Array; readonly fileName: string | undefined };

export interface TextDraft {
  readonly format: 'text';
  /** The content of the text area, which turns every line end into a line feed. */
  readonly text: string;
  /** The text as it was loaded, with its own line ends. */
  readonly original: string;
  /** Whether to write a byte order mark; undefined if the value had none. It is not part of the two texts. */
  readonly keepsBom: boolean | undefined;
}

export const MAX_TYPED_BYTES = 256 * 1_024;
const BOM = '\uFEFF';
const LINE_END = /\r\n|\r|\n/gu;
const LINE_END_NAMES: Readonly<Record<string, string>> = { '\r\n': 'CRLF', '\r': 'CR', '\n': 'LF' };
/** Text that takes longer to compare has been rewritten, and its lines are matched by their positions. */
const DIFF_TIMEOUT_MS = 1_000;

export function bytesToDraft(bytes: Uint8Array, fileName?: string): ValueDraft {
  const decoded = bytes.length > MAX_TYPED_BYTES ? null : tryDecodeText(bytes);
  if (decoded === null) return { format: 'bytes', bytes, fileName };
  const hasBom = decoded.startsWith(BOM);
  const original = hasBom ? decoded.slice(BOM.length) : decoded;
  return {
    format: 'text',
    text: original.replaceAll(LINE_END, '\n'),
    original,
    keepsBom: hasBom || undefined,
  };
}

export function emptyDraft(): ValueDraft {
  return bytesToDraft(new Uint8Array());
}

/** Throws if the draft does not stand for any bytes. */
export function draftToBytes(draft: ValueDraft): Uint8Array {
  switch (draft.format) {
    case 'bytes':
      return draft.bytes;
    case 'base64':
      return decodeBase64(draft.text);
    case 'text':
      if (!draft.text.isWellFormed()) throw new Error('the value contains half of a surrogate pair');
      return encoder.encode((draft.keepsBom === true ? BOM : '') + restoreLineEnds(draft));
  }
}

/** Accepts line breaks, which the `base64` command writes, but neither spaces nor missing padding. */
function decodeBase64(text: string): Uint8Array {
  const message = 'the value is not valid Base64, which has groups of four characters and no spaces';
  if (/[^\S\n]/u.test(text.trim())) throw new Error(message);
  try {
    return Uint8Array.fromBase64(text, { lastChunkHandling: 'strict' });
  } catch (cause) {
    throw new Error(message, { cause });
  }
}

/** Returns the names of the line ends in a text, such as `CRLF`, the most frequent first. */
export function lineEndNames(text: string): readonly string[] {
  return distinctLineEnds(text).map((end) => LINE_END_NAMES[end] ?? end);
}

function distinctLineEnds(text: string): readonly string[] {
  const groups = Map.groupBy(text.match(LINE_END) ?? [], (end) => end);
  return [...groups].toSorted(([, a], [, b]) => b.length - a.length).map(([end]) => end);
}

/** Gives each line the end that it had, and a new line the most frequent one. */
function restoreLineEnds({ text, original }: TextDraft): string {
  const [usual = '\n', ...others] = distinctLineEnds(original);
  if (others.length === 0) return text.replaceAll('\n', usual);
  const lines = text.split('\n');
  const originalEnds = original.match(LINE_END) ?? [];
  const ends = matchLines(original.split(LINE_END), lines).map((at) => originalEnds[at] ?? usual);
  return lines
    .map((line, at) => {
      if (at === lines.length - 1) return line;
      // A carriage return and the line feed of an empty line would merge into one line end.
      const wouldMerge = line === '' && ends[at - 1] === '\r' && ends[at] === '\n';
      return line + (wouldMerge ? '\r\n' : ends[at]);
    })
    .join('');
}

/** Returns for each line of `after` the index of the line of `before` that it equals or replaces, or -1. */
function matchLines(before: string[], after: string[]): readonly number[] {
  const changes = diffArrays(before, after, { timeout: DIFF_TIMEOUT_MS });
  if (changes === undefined) return after.map((_, at) => at);
  let next = 0;
  return changes.flatMap(({ added, removed, count }, index) => {
    const previous = changes[index - 1];
    const replaced = previous?.removed === true ? previous.count : 0;
    if (added) return Array.from({ length: count }, (_, at) => (at < replaced ? next - replaced + at : -1));
    next += count;
    return removed ? [] : Array.from({ length: count }, (_, at) => next - count + at);
  });
}
