import { describe, expect, it } from 'vitest';

import { OPS, SPECS } from '../../../src/ops/index.ts';
import { FEATURE_LEVELS } from '../../../src/wire/versions.ts';

/** The rules for descriptions that the compiler cannot check. */
describe('the table of operations', () => {
  it('numbers the operations from 1 without a gap', () => {
    const tags = Object.values(OPS).map(({ tag }) => tag);
    expect(tags).toEqual(tags.map((_, at) => at + 1));
  });

  it('has no operation of a feature level that this version does not support', () => {
    expect(Object.entries(SPECS).filter(([, { since }]) => since > FEATURE_LEVELS.max)).toEqual([]);
  });

  it('has the key of each write as its first field, where the SDK reads it to keep writes in order', () => {
    const writes = Object.values(SPECS).filter((spec) => 'touches' in spec);
    for (const { request } of writes) expect(['key', 'target', 'queue']).toContain(Object.values(request)[0]);
  });
});
