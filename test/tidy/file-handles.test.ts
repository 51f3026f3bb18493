import { expect, test } from 'vitest';

import { codeFiles } from './repository.ts';

test("all file handles come from base/open-file.ts, so that they work under Yarn's Plug'n'Play", () => {
  const opening = codeFiles('src').filter(({ text }) =>
    /\bopen\b[^{}]*\} from 'node:fs\/promises'/u.test(text),
  );
  expect(opening.map(({ path }) => path)).toEqual(['src/base/open-file.ts']);
});
