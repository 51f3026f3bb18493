/** The names of a setting as a flag and as a variable. */

/** `heartbeatMs` → `--heartbeat-ms` */
export function toFlagName(key: string): string {
  return `--${splitCamelCase(key).join('-')}`;
}

/** `heartbeatMs` → `QUORATE_HEARTBEAT_MS` */
export function toEnvName(key: string): string {
  return `QUORATE_${splitCamelCase(key).join('_').toUpperCase()}`;
}

function splitCamelCase(key: string): readonly string[] {
  return key.split(/(?=[A-Z])/).map((word) => word.toLowerCase());
}
