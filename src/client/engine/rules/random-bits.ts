import type { RandomFunction } from './retry-policy.ts';

/** Returns a uniformly distributed integer from 0 to 2^62 - 1. */
export function random62Bits(random: RandomFunction): bigint {
  const draw = (): bigint => BigInt(Math.floor(random() * 2 ** 31));
  return (draw() << 31n) + draw();
}
