/**
 * The sizes and flags of an operation's header (header.ts). Bundlers inline the constants of a module only
 * if it has no imports.
 */

export const OPERATION_FORMAT = 1;
export const HEADER_BYTES = 4;
export const FLAGS_OFFSET = 2;

/** The first byte and the fixed size of each part of the session prefix (session-prefix.ts). */
export const ACKNOWLEDGEMENT_FORMAT = 2;
export const ACKNOWLEDGEMENT_BYTES = 3;
export const ORDER_FORMAT = 3;
export const ORDER_HEADER_BYTES = 5;

export const FLAG_PREVIOUS = 1;
export const FLAG_RANGE = 2;
export const FLAG_LEASE = 4;
export const FLAG_KEEP_LEASE = 8;
export const FLAG_SEQUENTIAL = 16;
export const FLAG_FENCE = 32;
export const FLAG_KEEP_VALUE = 64;
export const FLAG_TTL = 128;
/** All bits are taken, so this one has a second meaning in the grant of a lease. */
export const FLAG_SHARED = 16;
