/** The panel in which the user browses keys by prefix and views their values. */
import { keysPath, keysView, readKeys, valuePath, valueView } from './keys.ts';
import type { Answer } from '../data/node-access.ts';
import { paint } from './paint.ts';
import { el, type Tree } from './tree.ts';

export interface KeysPanelParts {
  readonly form: HTMLFormElement;
  readonly prefix: HTMLInputElement;
  readonly keys: Element;
  readonly value: Element;
}

/** Sends a GET request to a reachable node, and returns that node's id and its response. */
export type Ask = (path: string) => Promise<{ readonly node: string; readonly answer: Answer }>;

export function startKeysPanel({ form, prefix, keys, value }: KeysPanelParts, ask: Ask): void {
  const show = async (
    place: Element,
    path: string,
    view: (json: unknown, node: string) => readonly Tree[],
  ): Promise<void> => {
    const { node, answer } = await ask(path);
    if ('json' in answer) return paint(place, view(answer.json, node));
    const why =
      answer.silence === 'locked'
        ? 'This needs an access token that may read these keys.'
        : 'No node answers.';
    paint(place, [el('p', {}, why)]);
  };
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    paint(value, []);
    void show(keys, keysPath(prefix.value), (json, node) => keysView(readKeys(json), node));
  });
  keys.addEventListener('click', ({ target }) => {
    const key = target instanceof HTMLElement ? target.dataset['key'] : undefined;
    if (key !== undefined) void show(value, valuePath(key), (json, node) => valueView(json, node, key));
  });
}
