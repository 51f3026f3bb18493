/** The names of the commands of `addDataCommands`, for `main.ts`, which needs them before it loads any command. */
export const DATA_COMMAND_NAMES: readonly string[] = [
  'put',
  'get',
  'delete',
  'scan',
  'increment',
  'touch',
  'watch',
  'txn',
  'lease',
  'fence',
  'session',
  'compact',
  'resolve',
];
