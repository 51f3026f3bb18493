/** Formats errors as readable text or as JSON. */
import { styleText } from 'node:util';
import type { Logger } from 'pino';

import { printableLines } from '../../base/printable.ts';
import { isProxyError } from '../../network/proxy-failures.ts';
import { TLS_REQUIRED, TLS_UNSUPPORTED } from '../../network/tls-failures.ts';
import { QuorateError } from '../../wire/errors.ts';
import { toPrintableJson } from './bytes-to-text.ts';
import type { OutputStream } from './io.ts';

/**
 * Formats an error as `error[CODE]: …` with a hint, or as one line of JSON. If the hint suggests a command,
 * `clusterFlags` is appended to it, so that it reaches the same cluster.
 */
export function formatError(error: QuorateError, json: boolean, color = false, clusterFlags = ''): string {
  const { code, outcome, retryable, details } = error;
  const message = redactPasswords(error.message);
  const stack = stackFramesOf(error);
  if (json) {
    const { hint, ...facts } = details;
    return `${toPrintableJson({ code, message, outcome, retryable, ...facts, hint, stack })}\n`;
  }
  const lines = [`${colorize(color, 'red', `error[${code}]:`)} ${message}`];
  lines.push(...(stack ?? []));
  if (outcome === 'unknown' && code !== 'INTERNAL') lines.push('the outcome of the operation is unknown');
  const hint = hintOf(error, clusterFlags);
  if (hint !== undefined) lines.push(`${colorize(color, 'cyan', 'hint:')} ${hint}`);
  return `${lines.join('\n')}\n`;
}

/** Returns where a bug has occurred; undefined for other errors. */
function stackFramesOf({ code, cause }: QuorateError): readonly string[] | undefined {
  if (code !== 'INTERNAL' || !Error.isError(cause)) return undefined;
  return printableLines(cause.stack ?? '').match(/^ +at .*/gmu) ?? undefined;
}

export function logError(log: Logger, error: QuorateError, hint = hintOf(error, '')): void {
  log.error({ code: error.code, hint, stack: stackFramesOf(error) }, redactPasswords(error.message));
}

/** Many errors repeat an argument, which may be a URL with a password in the wrong place. */
function redactPasswords(message: string): string {
  return message.replaceAll(/(:\/\/[^\s:]*:)(?!PASSWORD@)\S*@/gu, '$1…@');
}

/**
 * Returns the hint for an error. If it is unknown whether a write took effect, the hint suggests
 * `quorate resolve`, which finds that out. This replaces the error's own hint.
 */
function hintOf(error: QuorateError, clusterFlags: string): string | undefined {
  const { operation, hint } = error.details;
  if (operation === undefined) return serverCertificateHint(error) ?? hint ?? defaultHintOf(error);
  const command = `quorate resolve ${operation}${clusterFlags}`;
  return `within a minute, run ${command} to check whether the write took effect and cancel it otherwise`;
}

function defaultHintOf({ code, message }: QuorateError): string | undefined {
  if (code !== 'PROTOCOL_MISMATCH') return HINTS[code];
  if (message.includes(TLS_REQUIRED)) return 'set --tls DIR or QUORATE_TLS to a directory from quorate certs';
  if (!message.includes(TLS_UNSUPPORTED)) return undefined;
  return 'omit --tls, quorates:// and --access-token; tokens are sent only over TLS';
}

/** Returns a hint if this client rejected the server's certificate, which no login can fix. */
function serverCertificateHint({ code, cause }: QuorateError): string | undefined {
  if (QuorateError.is(cause)) return serverCertificateHint(cause);
  if (code !== 'UNAUTHENTICATED' || !Error.isError(cause) || !('code' in cause)) return undefined;
  if (cause.code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return 'set --endpoints to a name that the TLS certificate lists, or reissue the node certificates with quorate certs --names NAME';
  }
  if (cause.code === 'CERT_HAS_EXPIRED' || cause.code === 'CERT_NOT_YET_VALID') {
    return "check this host's clock; if it is correct, renew the node's TLS certificate with quorate certs";
  }
  return "set --tls DIR or QUORATE_TLS to a directory with this cluster's ca.crt, and check that this CA issued the node's certificate for server auth. Behind a proxy that terminates TLS, use the proxy's CA";
}

export const UNAVAILABLE_HINT =
  'is the cluster running? Set --endpoints or QUORATE_ENDPOINTS to its client addresses, or start a local cluster with quorate demo';

const HINTS: Partial<Record<QuorateError['code'], string>> = {
  UNAVAILABLE: UNAVAILABLE_HINT,
  UNAUTHENTICATED:
    'authenticate with QUORATE_USER=NAME:PASSWORD or --user, with --access-token, or with a client certificate. If the cluster uses TLS, ' +
    'set --tls DIR or QUORATE_TLS to a directory with ca.crt and the client certificate from quorate certs',
  NO_QUORUM:
    'run quorate doctor to find the cause; use get --level local to read without quorum; ' +
    'after permanent quorum loss, run quorate recover --dry-run',
  NO_SPACE: 'run quorate status to find the nodes with low disk space; writes resume once space is freed',
  CONFLICT: 'read the key again and retry if the change still applies',
  LOCK_LOST:
    'raise --ttl to survive longer pauses; put --fence "$QUORATE_FENCE" is rejected once the lock is lost',
  COMPACTED:
    'by default, history older than 10 minutes is compacted once the total exceeds 32 MiB; to retain more, start the nodes with --history-retention-bytes 1GiB',
  DATA_LOCKED:
    'the data directory is in use by another process; specify a separate --data directory for each node',
  MEMBER_RUNNING:
    'two processes are running with the same --id: stop one of them; its data directory was not changed',
  INTERNAL: 'this is a bug in Quorate; please report it with the lines above',
};

/** Replaces the SDK's hint for UNAVAILABLE with one that names the flags of the command line. */
export function withCliUnavailableHint(thrown: unknown): unknown {
  if (!QuorateError.is(thrown) || thrown.code !== 'UNAVAILABLE' || isProxyError(thrown)) return thrown;
  const { cause } = thrown;
  // The node that has rejected this client says more than the addresses that are down.
  const isRejected = QuorateError.is(cause) && ['UNAUTHENTICATED', 'PROTOCOL_MISMATCH'].includes(cause.code);
  const rejectionHint = isRejected ? defaultHintOf(cause) : undefined;
  if (rejectionHint !== undefined) return withHint(thrown, rejectionHint);
  const runs = QuorateError.is(cause) && ['NO_QUORUM', 'NOT_BOOTSTRAPPED', 'REPAIRING'].includes(cause.code);
  return withHint(
    thrown,
    runs ? 'the node is running but not serving requests; run quorate doctor for details' : UNAVAILABLE_HINT,
  );
}

/** Returns the same error with another hint. */
export function withHint(
  { code, message, outcome, details, cause }: QuorateError,
  hint: string,
): QuorateError {
  return new QuorateError(code, message, { outcome, cause, details: { ...details, hint } });
}

/** Converts anything that was thrown into a QuorateError. */
export function toQuorateError(thrown: unknown): QuorateError {
  if (QuorateError.is(thrown)) return thrown;
  return new QuorateError('INTERNAL', String(thrown), { cause: thrown });
}

export function hasColor(stream: OutputStream, env: Readonly<Record<string, string | undefined>>): boolean {
  return stream.isTTY === true && (env['NO_COLOR'] ?? '') === '' && env['TERM'] !== 'dumb';
}

export type Style = Parameters<typeof styleText>[0];

export function colorize(color: boolean, style: Style, text: string): string {
  return color ? styleText(style, text, { validateStream: false }) : text;
}
