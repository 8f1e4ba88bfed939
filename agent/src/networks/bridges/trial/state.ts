/** Reports to the bridge planner whether the management link is, or was, in a managed bridge. */
import type { TrialRecord } from './record.ts'

/** The link to the coordinator that is, or was, in a bridge of ours. */
export interface ObservedTrial extends Pick<TrialRecord, 'uid' | 'link' | 'state'> {
  /** The addresses are back on the link, or on no device, after a reboot or lease renewal. */
  readonly isAstray: boolean
}

/** Pure; `addresses` has the node's addresses by link name. */
export function observeTrial(
  { bridge, carried, link, state, uid }: TrialRecord,
  addresses: ReadonlyMap<string, readonly string[]>,
): ObservedTrial {
  const has = (name: string) => (addresses.get(name) ?? []).length > 0
  // What routers announce comes to the bridge by itself.
  const isOwn = carried.addresses.some(({ lifetimeSeconds }) => !lifetimeSeconds)
  const isAstray = state === 'Confirmed' && isOwn && (has(link) || !has(bridge))
  return { uid, link, state, isAstray }
}
