import { useEffect, useRef, useState } from 'preact/hooks';

import { formatDuration } from '../../base/format.ts';
import { nodeClock } from '../data/node-clock.ts';
import { useSession } from './live.ts';

/**
 * Returns in words when each revision was created. It asks all nodes, because one that has restarted knows
 * less.
 */
export function useRevisionTimes(revisions: readonly number[]): readonly string[] {
  const { health } = useSession();
  const ids = health.cluster.responding;
  const list = revisions.join();
  const [known, setKnown] = useState<
    ReadonlyMap<number, { readonly atMs: number; readonly spreadMs: number }>
  >(new Map());
  const [loadedList, setLoadedList] = useState('');
  const latestList = useRef(list);
  useEffect(() => {
    if (revisions.length === 0) return;
    latestList.current = list;
    const requests = (ids.length === 0 ? [null] : ids).map((id) =>
      health.read(id, 'ages', { revisions: list }).then((response) => {
        const ages = 'json' in response ? response.json.ages : [];
        const found = revisions.flatMap((revision, index) => {
          const age = ages[index] ?? null;
          if (age === null) return [];
          const { minMs, maxMs } = age;
          return [
            [
              revision,
              { atMs: nodeClock.timeMs() - (minMs + maxMs) / 2, spreadMs: (maxMs - minMs) / 2 },
            ] as const,
          ];
        });
        // A late response about other revisions must not remove the times that are shown now.
        return setKnown(
          (old) =>
            new Map([
              ...found,
              ...[...old].filter(([revision]) => latestList.current !== list || revisions.includes(revision)),
            ]),
        );
      }),
    );
    void Promise.all(requests).then(() => setLoadedList((old) => (latestList.current === list ? list : old)));
  }, [list, ids.length]);
  return revisions.map((revision) => {
    const time = known.get(revision);
    if (time === undefined) return loadedList === list ? 'time unknown' : '…';
    const spread = time.spreadMs < 2_000 ? '' : ` ± ${formatDuration(time.spreadMs)}`;
    return `about ${formatDuration(nodeClock.timeMs() - time.atMs)} ago, ${new Date(time.atMs).toLocaleString()}${spread}`;
  });
}
