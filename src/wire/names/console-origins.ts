const LOOPBACK = /^(?:127\.\d+\.\d+\.\d+|\[::1\]|localhost)$/u;

/** Returns the origins of the console that a node serves at this URL, as browsers send them in `Origin`. */
export function consoleOriginsOf(address: string): readonly string[] {
  if (!URL.canParse(address)) return [];
  const url = new URL(address);
  const { origin } = url;
  // For a loopback address, also allow `localhost`, because a user may open the console under that name.
  if (!LOOPBACK.test(url.hostname)) return [origin];
  url.hostname = 'localhost';
  return [origin, url.origin];
}
