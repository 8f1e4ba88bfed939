/**
 * Keeps `status.dualPrimary`. Two primaries need every disk that may connect to them, so they can
 * do without a replica only if they refuse it.
 */
import type { Replica, Volume } from '@keelson/shared/model'
import { dualPrimaryDisks, type StateView, wantedCopies } from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { isConnected, seesUpToDate } from './connections.ts'
import { isFresh } from './epochs.ts'
import { withStatus } from './status.ts'
import { activeWriters, findWriter } from './writers.ts'

/** Begins or ends dual-primary mode, and excludes the replicas that would block it. */
export function followDualPrimary(state: StateView, volume: Volume): Volume {
  const { attachments = [], dualPrimary } = volume.status
  const lasts = attachments.length > 1 || (dualPrimary && activeWriters(volume).length > 1)
  if (!lasts) return dualPrimary ? withStatus(volume, { dualPrimary: undefined }) : volume

  // A replica stays excluded, because a primary that has lowered its number of disks may not hear
  // that the replica is back.
  const absent = absentReplicas(state, volume).map(({ node }) => node)
  if (dualPrimary && absent.length === 0) return volume

  const excludedNodes = [...(dualPrimary?.excludedNodes ?? []), ...absent].sort()
  return withStatus(volume, { dualPrimary: { ...dualPrimary, excludedNodes } })
}

/** Records the two primaries when the second one is promoted. */
export function withBothPrimaries(volume: Volume): Volume {
  const { dualPrimary } = volume.status
  const primaries = activeWriters(volume).map(({ node }) => node)
  if (!dualPrimary || primaries.length !== 2) return volume

  return withStatus(volume, { dualPrimary: { ...dualPrimary, primaries } })
}

/** The other replicas that one of the two nodes does not reach in sync, if enough would remain. */
function absentReplicas(state: StateView, volume: Volume): readonly Replica[] {
  const isWriter = ({ node }: Replica): boolean => findWriter(volume, node) !== undefined
  const disks = dualPrimaryDisks(volume)
  const writers = volume.status.replicas.filter(isWriter)
  const reaches = (writer: Replica, other: Replica): boolean =>
    disks.includes(other) ? seesUpToDate(writer, other.node) : isConnected(writer, other.node)

  // A node that has lost the other one too may lack a write that only the absent replica has.
  const witnesses = disks.filter(
    (disk) =>
      isWriter(disk) &&
      isFresh(state, disk) &&
      writers.every((other) => other === disk || reaches(disk, other)),
  )

  // Before the target is promoted, each replica's agent has to apply the new number of disks.
  const isUnheard = ({ node }: Replica): boolean =>
    !volume.status.dualPrimary?.primaries && !isOnline(state, node)

  const absent = disks.filter(
    (replica) =>
      !isWriter(replica) &&
      witnesses.some((one) => isUnheard(replica) || !seesUpToDate(one, replica.node)),
  )

  return disks.length - absent.length >= wantedCopies(volume) ? absent : []
}
