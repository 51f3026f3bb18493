import type { VNode } from 'preact';

import { EscapedName } from './text.tsx';

/** Names the client that holds a lock or a job. */
export function ClientLabel({ label }: { readonly label: string }): VNode {
  return label === '' ? <em>an unnamed client</em> : <EscapedName text={label} limit={100} />;
}
