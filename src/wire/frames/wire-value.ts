/**
 * The values in a frame. Integers above 2^32 are sent as float64, which is exact up to 2^53, and bigints as
 * int64.
 */
export type WireValue = null | boolean | number | bigint | string | Uint8Array | readonly WireValue[];
