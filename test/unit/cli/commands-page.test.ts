import { expect, test } from 'vitest';
import { commandsPage } from '../../tidy/docs/commands-page.ts';

test('docs/reference/commands.md is current; -u rewrites it', async () => {
  await expect(commandsPage()).toMatchFileSnapshot('../../../docs/reference/commands.md');
});
