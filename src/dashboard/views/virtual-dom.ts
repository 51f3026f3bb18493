/** A minimal virtual DOM node. Views return these trees, and `patch-dom.ts` applies them to the document. */
export type VirtualNode = VirtualElement | string;

export interface VirtualElement {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly VirtualNode[];
}

export function el(
  tag: string,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly VirtualNode[]
): VirtualElement {
  return { tag, attributes, children };
}

/** Returns all text in the tree, as a screen reader reads it. */
export function textContentOf(tree: VirtualNode): string {
  return typeof tree === 'string' ? tree : tree.children.map(textContentOf).join(' ');
}
