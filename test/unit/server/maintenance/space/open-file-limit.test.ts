import { expect, onTestFinished, test } from 'vitest';

import { maxOpenFiles } from '../../../../../src/server/maintenance/space/open-file-limit.ts';

test('the fallback for other systems finds the same limit as /proc', { tags: ['linux'] }, () => {
  const fromProc = maxOpenFiles();
  Object.defineProperty(process, 'platform', { value: 'darwin' });
  onTestFinished(() => void Object.defineProperty(process, 'platform', { value: 'linux' }));
  expect(maxOpenFiles()).toBe(fromProc);
});
