/** The panel in which the user browses keys by prefix and views their values. */
import { listKeysUrlPath, keysView, parseKeyPage, readValueUrlPath, valueView } from './key-browser-view.ts';
import type { FetchResult } from '../data/node-http-client.ts';
import { patchChildren } from './patch-dom.ts';
import { el, type VirtualNode } from './virtual-dom.ts';

export interface KeysPanelElements {
  readonly form: HTMLFormElement;
  readonly prefix: HTMLInputElement;
  readonly keys: Element;
  readonly value: Element;
}

/** Sends a GET request to a reachable node, and returns that node's id and its response. */
export type FetchFromNode = (
  path: string,
) => Promise<{ readonly node: string; readonly response: FetchResult }>;

export function startKeysPanel(
  { form, prefix, keys, value }: KeysPanelElements,
  request: FetchFromNode,
): void {
  const show = async (
    container: Element,
    path: string,
    view: (json: unknown, node: string) => readonly VirtualNode[],
  ): Promise<void> => {
    const { node, response } = await request(path);
    if ('json' in response) return patchChildren(container, view(response.json, node));
    const why =
      response.failure === 'locked'
        ? 'This needs an access token that may read these keys.'
        : 'No node answers.';
    patchChildren(container, [el('p', {}, why)]);
  };
  form.addEventListener('submit', (event) => {
    event.preventDefault();
    patchChildren(value, []);
    void show(keys, listKeysUrlPath(prefix.value), (json, node) => keysView(parseKeyPage(json), node));
  });
  keys.addEventListener('click', ({ target }) => {
    const key = target instanceof HTMLElement ? target.dataset['key'] : undefined;
    if (key !== undefined)
      void show(value, readValueUrlPath(key), (json, node) => valueView(json, node, key));
  });
}
