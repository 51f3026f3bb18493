/**
 * Access tokens, with which clients authenticate if they have no certificate. Each line of the token file has a name
 * and the SHA-256 hash of a token. Tokens are long and random, so they cannot be recovered from their hashes.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders } from 'node:http';
import { QuorateError } from '../../wire/errors.ts';
import { TOKEN_SUBPROTOCOL } from '../../wire/versions.ts';
import { readProtectedFile } from './protected-file.ts';

const TOKEN_BYTES = 32;
const LINE = /^([\w.-]+) sha256:([0-9a-f]{64})$/u;

interface TokenEntry {
  readonly name: string;
  readonly hash: Uint8Array;
}

export function newToken(): string {
  return randomBytes(TOKEN_BYTES).toString('base64url');
}

/** Returns the line that adds this token to the token file: the name and the token's hash. */
export function formatTokenLine(name: string, token: string): string {
  return `${name} sha256:${hashOf(token).toString('hex')}\n`;
}

export class AccessTokens {
  readonly #entries: readonly TokenEntry[];

  private constructor(entries: readonly TokenEntry[]) {
    this.#entries = entries;
  }

  /**
   * Parses the token file. Ignores empty lines and lines that begin with #. Throws CONFIG_INVALID for an invalid line.
   */
  static parse(text: string, file: string): AccessTokens {
    const lines = text.split('\n').map((line, at) => ({ line: line.trim(), at: at + 1 }));
    return new AccessTokens(
      lines.flatMap(({ line, at }) => {
        if (line === '' || line.startsWith('#')) return [];
        const [, name, hash] = LINE.exec(line) ?? [];
        if (name !== undefined && hash !== undefined) return [{ name, hash: Buffer.from(hash, 'hex') }];
        const hint = 'quorate access-token adds a line with a new token';
        throw new QuorateError('CONFIG_INVALID', `${file}:${at} is not a name followed by a token hash`, {
          details: { hint },
        });
      }),
    );
  }

  /** Returns the name of the token's owner, or null for an unknown token. Compares the hashes in constant time. */
  ownerOf(token: string): string | null {
    const hash = hashOf(token);
    const found = this.#entries.filter((entry) => timingSafeEqual(entry.hash, hash));
    return found[0]?.name ?? null;
  }
}

/** Returns the text of the token file, or '' if none is configured. Rejects as `readProtectedFile` does. */
export async function readTokens(file: string | null): Promise<string> {
  return file === null ? '' : (await readProtectedFile(file, 'the access tokens')).text;
}

function hashOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

/**
 * Returns the access token of a request, or null if it has none. The token is normally in the `authorization` header;
 * the prefix `Bearer` is optional, because etcd clients omit it. Browsers cannot set that header for a WebSocket, so
 * they send the token as a WebSocket subprotocol instead.
 */
export function extractToken(
  headers: Pick<IncomingHttpHeaders, 'authorization' | 'sec-websocket-protocol'>,
): string | null {
  const [, bearer] = /^(?:Bearer +)?(\S+)$/iu.exec(headers.authorization ?? '') ?? [];
  if (bearer !== undefined) return bearer;
  const offered = headers['sec-websocket-protocol']?.split(',').map((each) => each.trim()) ?? [];
  return offered.find((each) => each.startsWith(TOKEN_SUBPROTOCOL))?.slice(TOKEN_SUBPROTOCOL.length) ?? null;
}
