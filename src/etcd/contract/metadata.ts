import type { IncomingHttpHeaders } from 'node:http2';

/** Returns the first value of a call's metadata, as etcd does. Node.js joins repeated headers with commas. */
export function firstMetadataValue(headers: IncomingHttpHeaders, name: string): string | undefined {
  const values = headers[name]?.toString();
  return values?.includes(',') === true ? values.slice(0, values.indexOf(',')) : values;
}
