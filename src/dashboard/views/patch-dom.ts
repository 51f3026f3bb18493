/**
 * Updates the DOM to match a virtual element tree (virtual-dom.ts). Elements that already match are not touched, so
 * they keep their focus and text selection.
 */
import type { VirtualNode, VirtualElement } from './virtual-dom.ts';

const SVG = 'http://www.w3.org/2000/svg';

export function patchChildren(parent: Element, children: readonly VirtualNode[]): void {
  children.forEach((tree, index) => {
    const existing = parent.childNodes[index];
    if (typeof tree === 'string') patchText(parent, existing, tree);
    else patchElement(parent, existing, tree);
  });
  while (parent.childNodes.length > children.length) parent.lastChild?.remove();
}

function patchText(parent: Element, existing: ChildNode | undefined, text: string): void {
  if (existing instanceof Text) {
    if (existing.data !== text) existing.data = text;
  } else if (existing === undefined) parent.append(text);
  else existing.replaceWith(text);
}

function patchElement(parent: Element, existing: ChildNode | undefined, tree: VirtualElement): void {
  const isSame = existing instanceof Element && existing.localName === tree.tag;
  const element = isSame ? existing : createElement(parent, tree.tag);
  patchAttributes(element, tree.attributes);
  patchChildren(element, tree.children);
  if (existing === undefined) parent.append(element);
  else if (!isSame) existing.replaceWith(element);
}

function createElement(parent: Element, tag: string): Element {
  const isSvg = tag === 'svg' || parent.namespaceURI === SVG;
  return isSvg ? document.createElementNS(SVG, tag) : document.createElement(tag);
}

function patchAttributes(element: Element, attributes: VirtualElement['attributes']): void {
  for (const name of element.getAttributeNames())
    if (attributes[name] === undefined) element.removeAttribute(name);
  for (const [name, value] of Object.entries(attributes)) {
    if (element.getAttribute(name) === value) continue;
    // The page's Content Security Policy blocks `style` attributes, but allows setting styles through `element.style`.
    if (name === 'style' && element instanceof HTMLElement) element.style.cssText = value;
    else element.setAttribute(name, value);
  }
}
