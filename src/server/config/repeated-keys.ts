/** Finds the keys that a JSON text repeats within one object. `JSON.parse` silently keeps the last value. */

export interface RepeatedKey {
  /** The key of the outermost object in which the repetition is, or which is repeated itself. */
  readonly topKey: string;
  readonly key: string;
  readonly line: number;
}

const TOKEN = /("(?:[^"\\]|\\.)*")(\s*:)?|[{}]/gu;

/** `json` must be valid. */
export function findRepeatedKeys(json: string): readonly RepeatedKey[] {
  const repeated: RepeatedKey[] = [];
  const openObjects: Set<string>[] = [];
  let topKey = '';
  for (const { 0: token, 1: text = '', 2: colon, index } of json.matchAll(TOKEN)) {
    if (token === '{') openObjects.push(new Set());
    if (token === '}') openObjects.pop();
    const keys = openObjects.at(-1);
    if (colon === undefined || keys === undefined) continue;
    const key = String(JSON.parse(text));
    if (openObjects.length === 1) topKey = key;
    if (keys.has(key)) repeated.push({ topKey, key, line: json.slice(0, index).split('\n').length });
    keys.add(key);
  }
  return repeated;
}
