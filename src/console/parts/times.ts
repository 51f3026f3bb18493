import { useEffect, useRef, useState } from 'preact/hooks';
import { formatDuration } from '../data/format.ts';
import { asArray, asNumber, asObject } from '../data/json.ts';
import { useSession } from './live.ts';

/** Returns in words when each revision was created. It asks all nodes, because one that has restarted knows less. */
export function useTimes(revisions: readonly number[]): readonly string[] {
  const { nodes, health } = useSession();
  const addresses = health.responding().map(({ address }) => address);
  const path = `v1/ages?revisions=${revisions.join(',')}`;
  const [known, setKnown] = useState<
    ReadonlyMap<number, { readonly atMs: number; readonly spreadMs: number }>
  >(new Map());
  const [answeredPath, setAnsweredPath] = useState('');
  const latestPath = useRef(path);
  useEffect(() => {
    if (revisions.length === 0) return;
    latestPath.current = path;
    const answers = (addresses.length === 0 ? [null] : addresses).map((address) =>
      nodes.fetchJson(address, path).then((response) => {
        const ages = asArray(asObject('json' in response ? response.json : null)['ages']).map(asObject);
        const found = revisions.flatMap((revision, index) => {
          const [minMs, maxMs] = [asNumber(ages[index]?.['minMs']), asNumber(ages[index]?.['maxMs'])];
          if (minMs === null || maxMs === null) return [];
          return [
            [revision, { atMs: Date.now() - (minMs + maxMs) / 2, spreadMs: (maxMs - minMs) / 2 }] as const,
          ];
        });
        // A late answer about other revisions must not remove the times that are shown now.
        return setKnown(
          (old) =>
            new Map([
              ...found,
              ...[...old].filter(([revision]) => latestPath.current !== path || revisions.includes(revision)),
            ]),
        );
      }),
    );
    void Promise.all(answers).then(() =>
      setAnsweredPath((old) => (latestPath.current === path ? path : old)),
    );
  }, [path, addresses.length]);
  return revisions.map((revision) => {
    const time = known.get(revision);
    if (time === undefined) return answeredPath === path ? 'time unknown' : '…';
    const spread = time.spreadMs < 2_000 ? '' : ` ± ${formatDuration(time.spreadMs)}`;
    return `about ${formatDuration(Date.now() - time.atMs)} ago, ${new Date(time.atMs).toLocaleString()}${spread}`;
  });
}
