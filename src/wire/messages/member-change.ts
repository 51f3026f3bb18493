/** The changes of members that clients ask for. A follower forwards them to the leader. */
import type { Placement } from '../../raft/contract/membership.ts';

/** `id` is the name of a node, or the number of a registration. */
export type MemberChange =
  /** Lets the node with the name `id` join. A replica gets no vote until `promote`. */
  | { readonly type: 'add'; readonly id: string; readonly isReplica: boolean }
  /** Lets one node join that has the address of one of the URLs. `id` is a new, random number. */
  | {
      readonly type: 'register';
      readonly id: string;
      readonly peerUrls: readonly string[];
      readonly isReplica: boolean;
    }
  | { readonly type: 'remove'; readonly id: string }
  | { readonly type: 'promote'; readonly id: string }
  | { readonly type: 'update'; readonly id: string; readonly peerUrls: readonly string[] }
  /**
   * Sets the placement, or clears it. The voters follow later (server/loop/leader/placement-reconciler.ts).
   */
  | { readonly type: 'place'; readonly placement: Placement | null };

/** The values of `details.reason` in the error of a rejected change. etcd has an error for each. */
export const MEMBER_REJECTIONS = [
  'invalidAddress',
  'addressInUse',
  'notFound',
  'notReplica',
  'notCaughtUp',
  'placed',
  'noMajority',
  'standalone',
] as const;
export type MemberRejection = (typeof MEMBER_REJECTIONS)[number];
