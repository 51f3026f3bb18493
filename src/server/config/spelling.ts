import { closestMatch } from 'leven';

/** Returns the candidate that is closest to a misspelled word, or null if none is close. */
export function closestSpelling(word: string, candidates: readonly string[]): string | null {
  const maxDistance = Math.ceil(word.length / 3);
  const lowered = candidates.map((each) => each.toLowerCase());
  const found = closestMatch(word.toLowerCase(), lowered, { maxDistance });
  return found === undefined ? null : (candidates[lowered.indexOf(found)] ?? null);
}
