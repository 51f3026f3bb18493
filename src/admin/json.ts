/** Building blocks for response schemas. They accept fields and values that a newer node may add. */
import * as v from 'valibot';

type Fields<Entries extends v.ObjectEntries> = Readonly<v.InferOutput<v.ObjectSchema<Entries, undefined>>>;

/** An object with these fields. Unknown fields are kept, but are not part of the type. */
export function fields<Entries extends v.ObjectEntries>(
  entries: Entries,
): v.GenericSchema<unknown, Fields<Entries>> & { readonly entries: Entries } {
  return v.looseObject(entries);
}

export function list<Item>(item: v.GenericSchema<unknown, Item>): v.GenericSchema<unknown, readonly Item[]> {
  return v.array(item);
}

/** One of these names. Any other string is accepted too, so that an older command can show it. */
export function oneOf<const Name extends string>(...names: Name[]): v.GenericSchema<unknown, Name> {
  return v.union([v.picklist(names), v.custom<Name>((value) => typeof value === 'string')]);
}

export const strings = list(v.string());

/** A list of nodes, each with its peer or client address. */
export const namedAddresses = list(
  fields({
    /** The node ID. */
    id: v.string(),
    /** The address, as `host:port`. */
    address: v.string(),
  }),
);
