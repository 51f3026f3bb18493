/** Whether an answer of the node has the expected type. */
export function hasType<Item extends { readonly type: string }, Type extends Item['type']>(
  item: Item,
  type: Type,
): item is Extract<Item, { readonly type: Type }> {
  return item.type === type;
}
