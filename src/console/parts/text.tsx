/** Shows text that comes from clients. Such text may try to look like other text, or be very long. */
import type { VNode } from 'preact';

/**
 * Control characters, those that are invisible or change the direction of text, and bytes that are not UTF-8.
 */
const INVISIBLE = String.raw`[\p{Cc}\p{Cf}\p{Cs}\p{Zl}\p{Zp}\p{Default_Ignorable_Code_Point}]+`;
const HIDDEN = new RegExp(`(${INVISIBLE})`, 'u');
/** In a name, also the spaces at its ends, and those that only look like a plain space. */
const HIDDEN_IN_NAME = new RegExp(String.raw`(${INVISIBLE}|^ +| +$|[^\P{Zs} ]+)`, 'u');
const NAME_CHARACTERS = 300;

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
      {escapeHiddenCharacters(text.slice(0, limit), 'name')}
      {text.length > limit && <mark>…</mark>}
    </bdi>
  );
}

/** Returns the text with its hidden characters as marked escapes. A value keeps its lines and tabs. */
export function escapeHiddenCharacters(
  text: string,
  kind: 'name' | 'value' = 'value',
): readonly (string | VNode)[] {
  const kept = kind === 'name' ? '' : '\n\t';
  return text.split(kind === 'name' ? HIDDEN_IN_NAME : HIDDEN).map((part, index) => {
    if (index % 2 === 0) return part;
    const shown = Array.from(part, (character) =>
      kept.includes(character) ? character : escapeOf(character),
    ).join('');
    return shown === part ? part : <mark>{shown}</mark>;
  });
}

function escapeOf(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  // The SDK represents a byte that is not UTF-8 by a lone surrogate.
  const isByte = code < 0x80 || (code >= 0xdc80 && code <= 0xdcff);
  return isByte ? `\\x${(code & 0xff).toString(16).padStart(2, '0')}` : `\\u{${code.toString(16)}}`;
}
