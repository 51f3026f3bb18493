/** Shows text that comes from clients. Such text may try to look like other text, or be very long. */
import type { VNode } from 'preact';

import { isHiddenAt } from '../../base/printable.ts';
import { looksLikeJson } from '../store/values.ts';

type TextKind = 'name' | 'value';

/** The characters that may be hidden. Depending on the place, some of them are not. */
const SUSPECT = {
  name: /^ +|(?<! ) +$|[[\p{C}\p{Z}\p{DI}]--[ ]]/gv,
  value: /[[\p{C}\p{Z}\p{DI}]--[ \n\t]]/gv,
} as const;
/** The SDK represents a byte that is not UTF-8 by a lone surrogate. */
const NOT_UTF8 = /\p{Cs}/u;
const NAME_CHARACTERS = 300;
const GRAPHEMES = new Intl.Segmenter();
/** The Unicode blocks of the scripts that run from right to left. */
const RIGHT_TO_LEFT = /[\u0590-\u08FF\uFB1D-\uFDFF\uFE70-\uFEFC\u{10800}-\u{10FFF}\u{1E800}-\u{1EFFF}]/u;
/** The pieces of a text that have a direction of their own: a JSON string, a part of a key, or a line. */
const SEGMENT = { json: /((?:[^"\\\n]|\\.)+)/u, name: /([^/:"]+)/u, prose: /(.+)/u } as const;

type TextParts = readonly (string | VNode)[];

interface NameProps {
  readonly text: string;
  readonly limit?: number;
}

/** Shows a key or a name on one line. Hidden characters appear as marked escapes. */
export function EscapedName({ text, limit = NAME_CHARACTERS }: NameProps): VNode {
  return renderLine(text, limit, containsJson(text) ? SEGMENT.json : SEGMENT.name);
}

/** Shows the beginning of a text that may have several lines, such as an error, on one line. */
export function TextPreview({ text, limit = NAME_CHARACTERS }: NameProps): VNode {
  const line = text.replaceAll(/[ \t\r\n]+/gu, ' ').replaceAll(/^ | $/gu, '');
  return renderLine(line, limit, containsJson(line) ? SEGMENT.json : SEGMENT.prose);
}

function renderLine(text: string, limit: number, segment: RegExp): VNode {
  return (
    <bdi class="name" dir="ltr">
      {isolateSegments(escapeHiddenCharacters(text.slice(0, cutBefore(text, limit)), 'name'), segment)}
      {text.length > limit && <mark>…</mark>}
    </bdi>
  );
}

/** Shows a message with its lines. */
export function EscapedLines({ text }: { readonly text: string }): VNode {
  return <bdi class="name">{escapeValue(text.replaceAll('\r\n', '\n'))}</bdi>;
}

/** Returns the text of a value with its hidden characters marked. JSON keeps its order in any script. */
export function escapeValue(text: string, isJson = containsJson(text)): TextParts {
  const parts = escapeHiddenCharacters(text);
  return isJson ? isolateSegments(parts, SEGMENT.json) : parts;
}

export function containsJson(text: string): boolean {
  return looksLikeJson(text) || /[[{] *"/u.test(text);
}

/**
 * Keeps right-to-left text within its segment. Otherwise the browser would reverse the punctuation, the
 * numbers and the other such segments next to it (Unicode Standard Annex 9).
 */
function isolateSegments(parts: TextParts, segment: RegExp): TextParts {
  return parts.flatMap((part) =>
    typeof part === 'string' && RIGHT_TO_LEFT.test(part)
      ? part.split(segment).map((piece) => (RIGHT_TO_LEFT.test(piece) ? <bdi>{piece}</bdi> : piece))
      : part,
  );
}

/** Returns where to cut a text at or just before `index`, so that no emoji or letter falls apart. */
export function cutBefore(text: string, index: number): number {
  if (index >= text.length) return text.length;
  const start = GRAPHEMES.segment(text.slice(0, index + 2)).containing(index)?.index ?? 0;
  // A single letter can have any number of marks.
  return start === 0 ? index : start;
}

/** Returns the text with its hidden characters as marked escapes. A value keeps its lines and tabs. */
function escapeHiddenCharacters(text: string, kind: TextKind = 'value'): TextParts {
  const runs: { readonly from: number; until: number }[] = [];
  for (const { 0: found, index } of findHidden(text, kind)) {
    const last = runs.at(-1);
    if (last?.until === index) last.until += found.length;
    else runs.push({ from: index, until: index + found.length });
  }
  const parts = runs.flatMap(({ from, until }, at) => [
    text.slice(runs[at - 1]?.until ?? 0, from),
    <mark>{Array.from(text.slice(from, until), escapeOf).join('')}</mark>,
  ]);
  return [...parts, text.slice(runs.at(-1)?.until ?? 0)];
}

/** Returns the escapes of the distinct hidden characters in a text. */
export function hiddenCharactersIn(text: string, kind: TextKind = 'value'): readonly string[] {
  return [...new Set(findHidden(text, kind).map(([found]) => escapeOf(found)))];
}

/** In a name, the spaces at its ends are hidden too, and those that only look like a plain space. */
function findHidden(text: string, kind: TextKind): IteratorObject<RegExpExecArray> {
  return text
    .matchAll(SUSPECT[kind])
    .filter(
      ({ 0: found, index }) =>
        isHiddenAt(text, index) || NOT_UTF8.test(found) || (kind === 'name' && /\p{Zs}/u.test(found)),
    );
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
  return isByte ? `\\x${(code & 0xff).toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
}
