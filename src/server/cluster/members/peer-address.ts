import { address as addressKind } from '../../config/setting-kinds.ts';

/** The longest address that the log can store (membership-codec.ts). */
const MAX_ADDRESS_BYTES = 255;

/**
 * Checks an address before it is written to the log, because any process that reaches the peer port can send
 * one.
 */
export function isAddress(text: string): boolean {
  const parsed = addressKind.parse(text);
  const isPlain = parsed.ok && addressKind.show(parsed.value) === text && text.length <= MAX_ADDRESS_BYTES;
  // `node.1` looks like a host name, but is not valid in a URL, so opening a WebSocket to it throws. With
  // that address in the log, every node that dials it would fail at each start.
  return isPlain && URL.canParse(`ws://${text}`);
}
