/** The names of a setting as a flag and as a variable. */

/** `heartbeatMs` → `--heartbeat-ms` */
export function toFlagName(key: string): string {
  return `--${splitCamelCase(key).join('-')}`;
}

/** `heartbeatMs` → `QUORATE_HEARTBEAT_MS` */
export function toEnvName(key: string): string {
  return `QUORATE_${splitCamelCase(key).join('_').toUpperCase()}`;
}

/**
 * Returns true for a variable that Kubernetes injects into every pod for each Service in its namespace, or
 * that Docker injects for a link. A Service named quorate-standalone causes QUORATE_STANDALONE_PORT, for
 * example.
 */
export function isServiceVariable(variable: string): boolean {
  return /_(?:SERVICE_HOST|PORT)$|_(?:SERVICE_PORT|PORT_\d+|ENV)_/u.test(variable);
}

function splitCamelCase(key: string): readonly string[] {
  return key.split(/(?=[A-Z])/).map((word) => word.toLowerCase());
}
