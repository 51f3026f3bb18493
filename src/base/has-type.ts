/** A type guard that checks the `type` field of a union, also if `type` is generic. */
export function hasType<Item extends { readonly type: string }, Type extends Item['type']>(
  item: Item,
  type: Type,
): item is Extract<Item, { readonly type: Type }> {
  return item.type === type;
}
