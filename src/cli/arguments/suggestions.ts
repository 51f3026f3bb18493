/** Finds what the user may have meant by an unknown command or option. */

/**
 * Other words for our commands, mostly from etcdctl and redis-cli. A command is suggested only within a group
 * that has it, so `rm` suggests `delete` at the top level, and `remove` after `member`. `decr` and `setnx` are
 * absent, because `increment` and `put` would do something else with the same arguments.
 */
const SYNONYMS: Readonly<Record<string, readonly string[]>> = {
  '--version': ['version'],
  access: ['acl', 'auth', 'role', 'user'],
  compact: ['compaction'],
  delete: ['remove', 'rm', 'unlink'],
  doctor: ['alarm'],
  get: ['exists', 'mget', 'ttl'],
  increment: ['incrby'],
  kill: ['stop'],
  remove: ['del', 'delete', 'rm'],
  restart: ['start'],
  scan: ['dbsize', 'keys', 'list'],
  show: ['timetolive'],
  snapshot: ['backup', 'restore'],
  status: ['endpoint', 'info', 'ping'],
  touch: ['expire', 'pexpire'],
  transfer: ['failover', 'move-leader'],
  txn: ['exec', 'mset', 'multi'],
  verify: ['status'],
  watch: ['monitor', 'subscribe'],
};

/** A shorter word is one typo away from, or the beginning of, unrelated names. */
const MIN_GUESS_LENGTH = 3;

/** Returns the `names` that `typed` is a synonym of, or else the beginning of, or else one typo away from. */
export function suggestNames(typed: string, names: readonly string[]): readonly string[] {
  const word = typed.toLowerCase();
  if (names.includes(word)) return [word];
  const synonyms = names.filter((name) => SYNONYMS[name]?.includes(word) === true);
  if (synonyms.length > 0 || word.replace(/^--/u, '').length < MIN_GUESS_LENGTH) return synonyms;
  const completions = names.filter((name) => name.startsWith(word));
  return completions.length > 0 ? completions : names.filter((name) => isOneTypoApart(word, name));
}

/** Whether the words differ by one added, missing or replaced letter, or by a swap of two adjacent ones. */
function isOneTypoApart(one: string, other: string): boolean {
  let at = 0;
  while (at < one.length && one[at] === other[at]) at += 1;
  const restsMatch = (skipOne: number, skipOther: number): boolean =>
    one.slice(at + skipOne) === other.slice(at + skipOther);
  const isSwap = one[at] === other[at + 1] && one[at + 1] === other[at] && restsMatch(2, 2);
  return isSwap || restsMatch(1, 0) || restsMatch(0, 1) || restsMatch(1, 1);
}
