/** Recomputes the network conditions (blocked links, delays and losses) from all active faults. */
import type { Climate, Weather } from '../../network/weather.ts';
import type { Active } from './active-fault.ts';
import { blockedPairs, latePairs } from '../plan/blocked-pairs.ts';
import type { Hosts } from '../plan/blocked-pairs.ts';
import { answersLost, lateCopies } from '../plan/harm-effects.ts';

/**
 * Applies all active faults to the network conditions (`weather`). `climate` gives the normal delays and loss rates,
 * which apply unless a fault overrides them.
 */
export function setWeather(
  weather: Weather,
  active: readonly Active[],
  hosts: Hosts,
  climate: Climate,
): void {
  weather.setBlocked(
    active.flatMap(({ down, fault: { harm }, node }) =>
      down ? blockedPairs(harm, node?.id ?? '', hosts) : [],
    ),
  );
  weather.setLate(
    active.flatMap(({ fault: { harm }, node, sinceMs }) => latePairs(harm, node?.id ?? '', sinceMs, hosts)),
  );
  const harms = active.map(({ fault }) => fault.harm);
  const climates = harms.flatMap((harm) => (harm.kind === 'climate' ? [harm.climate] : []));
  weather.climate = climates.at(-1) ?? climate;
  weather.answersLostPercent = answersLost(harms);
  weather.lateCopies = lateCopies(harms);
}
