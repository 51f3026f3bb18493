/** A type guard that checks the `type` field of a result that the node has returned. */
export function hasType<Item extends { readonly type: string }, Type extends Item['type']>(
  item: Item,
  type: Type,
): item is Extract<Item, { readonly type: Type }> {
  return item.type === type;
}
