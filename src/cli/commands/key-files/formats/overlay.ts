/** Merges the documents of a YAML file as Spring overlays a profile: field by field, and a list as a whole. */
import { invalidArgumentError } from '../../../../wire/errors.ts';
import { type Fields, hasFields, isFields, type Leaf, leavesOf } from './tree.ts';

/**
 * Returns the keys of all documents, each with its last value. A name may have both a value and keys below
 * it, as `spring.profiles` and `spring.profiles.active` do.
 */
export function overlayDocuments(documents: readonly Fields[], depth: number | undefined): readonly Leaf[] {
  checkSpelling(documents);
  const merged = new Map<string, unknown>();
  const parents = new Set<string>();
  for (const document of documents) {
    const keys = new Set<string>();
    for (const { key, node } of leavesOf(document, depth, (parent) => parents.add(parent))) {
      if (keys.has(key)) throw invalidArgumentError(`the key ${JSON.stringify(key)} appears twice`);
      keys.add(key);
      merged.set(key, overlayValue(key, merged.get(key), node));
    }
  }
  return Array.from(merged, ([key, node]) => ({ key, node })).filter(
    ({ key, node }) => !(parents.has(key) && isEmpty(node)),
  );
}

/** Changes neither argument, because an alias may refer to it. */
function overlayValue(key: string, base: unknown, top: unknown): unknown {
  if (!hasFields(base) && !hasFields(top)) return top;
  if (isEmpty(base)) return top;
  if (isEmpty(top)) return base;
  if (!isFields(base) || !isFields(top)) {
    throw invalidArgumentError(
      `the field ${JSON.stringify(key)} is an object in one document, but not in another`,
      'a stored object cannot hold both; raise --depth, or omit it',
    );
  }
  const fields: Record<string, unknown> = Object.assign(Object.create(null), base);
  for (const name of Object.keys(top)) fields[name] = overlayValue(`${key}/${name}`, base[name], top[name]);
  return fields;
}

/** A section whose fields are all commented out is null, and overrides none of the earlier fields. */
function isEmpty(node: unknown): boolean {
  return node === undefined || node === null || (isFields(node) && !hasFields(node));
}

/** Spring overrides `db.max-size` with `db: {maxSize}`. As two keys, the overridden value would remain. */
function checkSpelling(documents: readonly Fields[]): void {
  const earlier = new Map<string, Set<string>>();
  for (const document of documents) {
    const keys = leavesOf(document).map(({ key }) => ({ key, property: toPropertyName(key) }));
    for (const { key, property } of keys) {
      const spellings = earlier.get(property);
      if (spellings === undefined || spellings.has(key)) continue;
      const [other] = spellings;
      throw invalidArgumentError(
        `${JSON.stringify(other)} and ${JSON.stringify(key)} are one property in Spring, but would be two keys`,
        'spell and nest the name the same way in each document',
      );
    }
    for (const { key, property } of keys) earlier.getOrInsertComputed(property, () => new Set()).add(key);
  }
}

function toPropertyName(key: string): string {
  return key.toLowerCase().replaceAll('/', '.').replaceAll(/[-_]/gu, '');
}
