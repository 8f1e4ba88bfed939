/**
 * Notices when DRBD 9 forgets writes that a peer has missed. If that peer returns in the primary's
 * own data generation, DRBD clears its out-of-sync marks and copies nothing. Pure.
 */
import type { Fields } from './events.ts'

/** A peer in any other state is resynced, or has no data. */
const COMPLETE: ReadonlySet<string | undefined> = new Set(['Consistent', 'Outdated', 'UpToDate'])

/** The field to store with a `peer-device` object, which an event changes to `after`. */
export function trackDroppedMarks(
  before: Fields | undefined,
  after: Fields,
  { isPrimary }: { readonly isPrimary: boolean },
): Fields {
  // A full resync marks every block.
  if (after.replication === 'StartingSyncS') return { 'dropped-marks': '' }

  // A secondary also has marks for blocks that the peer got from a third node.
  if (!isPrimary) return {}

  // The kernel sends the event before it clears the marks.
  const skipsResync = before?.replication === 'Off' && after.replication === 'Established'
  const hasMarks = Number(after['out-of-sync']) > 0
  return skipsResync && hasMarks && COMPLETE.has(after['peer-disk'])
    ? { 'dropped-marks': 'yes' }
    : {}
}
