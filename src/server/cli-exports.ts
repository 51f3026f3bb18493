/**
 * Re-exports the parts of the `wire` folder that the command line needs: errors, addresses and defaults. The `cli`
 * folder may not import `wire` directly. This file loads neither the SDK nor the node, so that usage errors are printed
 * quickly.
 */
export { escapeControlCharacters, shellQuote, CONTROL_CHARACTERS } from '../wire/bytes/printable.ts';
export {
  DEFAULT_CLIENT_PORT,
  DEFAULT_TIMEOUT_MS,
  INIT_MIN_UPTIME_MS,
  NODE_CERTIFICATE_UNIT,
  TLS_FILES,
} from '../wire/defaults.ts';
export { DEFAULT_ENDPOINTS, formatEndpoint, hasTlsScheme, parseEndpoints } from '../wire/names/endpoints.ts';
export { ERROR_CODES, QuorateError } from '../wire/errors.ts';
export type { ErrorCode, ErrorDetails } from '../wire/errors.ts';
export { HIGHEST_MAX_LEASES, MAX_TTL_MS, STATUS_TIMEOUT_MS } from '../wire/defaults.ts';
export { nodeNameOf } from '../wire/names/member-id.ts';
export {
  DEFAULT_REPLACE_AFTER_MS,
  formatPlacement,
  formatZoneCounts,
  LAST_ZONE_LOSS_TEXT,
  ZONE_LOSS_TEXTS,
  zoneLosses,
} from '../wire/names/zones.ts';
export type { Placement, VoterShare, ZoneCount, ZoneLoss } from '../wire/names/zones.ts';
export { errorFromTlsFailure } from '../wire/tls-failures.ts';
export { ADMIN_REQUEST_HEADER } from '../wire/versions.ts';
export { parseWaitQueue } from '../wire/keys/wait-queue-keys.ts';
export { describeFailures } from '../wire/names/endpoints.ts';
export { type Lineage, relationTo, successorAmong } from '../wire/names/lineage.ts';
