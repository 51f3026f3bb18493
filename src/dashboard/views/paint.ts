/**
 * Updates the DOM to match a virtual element tree (tree.ts). Elements that already match are not touched, so they keep
 * their focus and text selection.
 */
import type { Tree, TreeElement } from './tree.ts';

const SVG = 'http://www.w3.org/2000/svg';

export function paint(parent: Element, children: readonly Tree[]): void {
  children.forEach((tree, place) => {
    const there = parent.childNodes[place];
    if (typeof tree === 'string') paintText(parent, there, tree);
    else paintElement(parent, there, tree);
  });
  while (parent.childNodes.length > children.length) parent.lastChild?.remove();
}

function paintText(parent: Element, there: ChildNode | undefined, text: string): void {
  if (there instanceof Text) {
    if (there.data !== text) there.data = text;
  } else if (there === undefined) parent.append(text);
  else there.replaceWith(text);
}

function paintElement(parent: Element, there: ChildNode | undefined, tree: TreeElement): void {
  const isSame = there instanceof Element && there.localName === tree.tag;
  const element = isSame ? there : created(parent, tree.tag);
  dress(element, tree.attributes);
  paint(element, tree.children);
  if (there === undefined) parent.append(element);
  else if (!isSame) there.replaceWith(element);
}

function created(parent: Element, tag: string): Element {
  const isSvg = tag === 'svg' || parent.namespaceURI === SVG;
  return isSvg ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function dress(element: Element, attributes: TreeElement['attributes']): void {
  for (const name of element.getAttributeNames())
    if (attributes[name] === undefined) element.removeAttribute(name);
  for (const [name, value] of Object.entries(attributes)) {
    if (element.getAttribute(name) === value) continue;
    // The page's Content Security Policy blocks `style` attributes, but allows setting styles through `element.style`.
    if (name === 'style' && element instanceof HTMLElement) element.style.cssText = value;
    else element.setAttribute(name, value);
  }
}
