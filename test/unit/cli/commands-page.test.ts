import { expect, test } from 'vitest';
import { commandsPage } from './commands-page.ts';

test('docs/commands.md is current; -u rewrites it', async () => {
  await expect(commandsPage()).toMatchFileSnapshot('../../../docs/commands.md');
});
