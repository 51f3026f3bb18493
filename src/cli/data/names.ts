/**
 * The names and aliases of the commands of `addDataCommands`, for `main.ts`, which needs them before it loads
 * any command.
 */
export const DATA_COMMAND_NAMES: readonly string[] = [
  'put',
  'set',
  'get',
  'delete',
  'del',
  'scan',
  'ls',
  'increment',
  'touch',
  'history',
  'revert',
  'watch',
  'txn',
  'lease',
  'fence',
  'session',
  'compact',
  'resolve',
];
