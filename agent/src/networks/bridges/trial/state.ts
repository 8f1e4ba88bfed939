/** How the trial of a host stands, for the plans of its bridges. */
import type { TrialNote } from './record.ts'

/** The link to the coordinator that is, or was, in a bridge of ours. */
export interface SeenTrial extends Pick<TrialNote, 'uid' | 'link' | 'state'> {
  /** It has its addresses again, or nobody has: the host has booted, or a lease was renewed. */
  readonly isAstray: boolean
}

/** Pure; `addresses` are those of the host by name of the link. */
export function seenTrial(
  { bridge, carried, link, state, uid }: TrialNote,
  addresses: ReadonlyMap<string, readonly string[]>,
): SeenTrial {
  const has = (name: string) => (addresses.get(name) ?? []).length > 0
  // What routers announce comes to the bridge by itself.
  const isOwn = carried.addresses.some(({ lifetimeSeconds }) => !lifetimeSeconds)
  const isAstray = state === 'Confirmed' && isOwn && (has(link) || !has(bridge))
  return { uid, link, state, isAstray }
}
