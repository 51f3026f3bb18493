/**
 * The name that the console gives in its `hello`. Nodes record all writes of such a client in the audit log.
 */
export const CONSOLE_CLIENT_NAME = 'quorate-console';
