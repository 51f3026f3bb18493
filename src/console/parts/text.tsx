/** Shows text that comes from clients. Such text may try to look like other text, or be very long. */
import type { VNode } from 'preact';

import { isHiddenAt } from '../../base/printable.ts';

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

/** Shows a key or a name on one line. Hidden characters appear as marked escapes. */
export function EscapedName({
  text,
  limit = NAME_CHARACTERS,
}: {
  readonly text: string;
  readonly limit?: number;
}): VNode {
  return (
    <bdi class="name" dir="ltr">
      {escapeHiddenCharacters(text.slice(0, cutBefore(text, limit)), 'name')}
      {text.length > limit && <mark>…</mark>}
    </bdi>
  );
}

/** Shows the beginning of a text that may have several lines, such as an error, on one line. */
export function TextPreview({ text, limit = NAME_CHARACTERS }: Parameters<typeof EscapedName>[0]): VNode {
  return <EscapedName text={text.replaceAll(/[ \t\r\n]+/gu, ' ').replaceAll(/^ | $/gu, '')} limit={limit} />;
}

/** Shows a message with its lines. */
export function EscapedLines({ text }: { readonly text: string }): VNode {
  return <bdi class="name">{escapeHiddenCharacters(text.replaceAll('\r\n', '\n'))}</bdi>;
}

/** Returns where to cut a text at or just before `index`, so that no emoji or letter falls apart. */
export function cutBefore(text: string, index: number): number {
  if (index >= text.length) return text.length;
  const start = GRAPHEMES.segment(text.slice(0, index + 2)).containing(index)?.index ?? 0;
  // A single letter can have any number of marks.
  return start === 0 ? index : start;
}

/** Returns the text with its hidden characters as marked escapes. A value keeps its lines and tabs. */
export function escapeHiddenCharacters(text: string, kind: TextKind = 'value'): readonly (string | VNode)[] {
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
