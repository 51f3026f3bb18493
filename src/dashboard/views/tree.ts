/** A minimal virtual DOM node. Views return these trees, and `paint.ts` applies them to the document. */
export type Tree = TreeElement | string;

export interface TreeElement {
  readonly tag: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: readonly Tree[];
}

export function el(
  tag: string,
  attributes: Readonly<Record<string, string>> = {},
  ...children: readonly Tree[]
): TreeElement {
  return { tag, attributes, children };
}

/** Returns all text in the tree, as a screen reader reads it. */
export function textIn(tree: Tree): string {
  return typeof tree === 'string' ? tree : tree.children.map(textIn).join(' ');
}
