/**
 * Proves from fresh reports how many disks have every write. That ends sole copies, and releases
 * retired replicas for deletion.
 */

import type { Replica, Volume } from '@keelson/shared/model'
import {
  dataReplicas,
  heldSource,
  MINIMUM_COPIES,
  recordedCopies,
  type StateView,
  usualCopies,
  wantedCopies,
} from '../../../state/index.ts'
import { isOnline } from '../../common/lookup.ts'
import { hasUsableData, inSyncWith, isCurrent } from './current-replicas.ts'
import { hasApplied, isFresh } from './epochs.ts'
import { retiredReplicas } from './retirement.ts'
import { canEnforceCopies, soleCopyOn } from './sole-copies.ts'
import { findReplica, unlessEmpty, withStatus } from './status.ts'
import { activeWriters } from './writers.ts'

/** Evidence that several disks have every write. */
interface Proof {
  /** The writers or, if there are none, a current replica. */
  readonly witnesses: readonly Replica[]
  readonly diskCount: number
}

/** Updates the record to what the reports prove. */
export function recordRedundancy(state: StateView, original: Volume, now: number): Volume {
  const wanted = wantedCopies(original)
  const volume = withCopies(original, Math.min(wanted, recordedCopies(original)))
  const { retiredNodes, soleCopies } = volume.status
  if (!retiredNodes && !soleCopies && recordedCopies(volume) === wanted) return volume

  const proof = proveRedundancy(state, volume)
  if (!proof) return volume

  // A held source may rejoin without the writes that the entries stand for.
  const isHeld = heldSource(volume) !== undefined

  // One of two primaries can be in sync with enough disks, and still lack the other's writes.
  const isOnEnoughDisks = proof.diskCount >= usualCopies(volume)
  if (!isHeld && isOnEnoughDisks && willStayRedundant(state, volume, proof)) {
    const settled = withStatus(volume, { retiredNodes: undefined, soleCopies: undefined })
    return withCopies(settled, wanted)
  }

  // A retired replica keeps its data while it could still be one of too few copies.
  const absent = silentOrFailedReplicas(volume).filter(
    ({ node, phase }) => phase === 'Failed' || !isOnline(state, node),
  )

  const hasEnoughDisks =
    proof.diskCount >= Math.min(wanted, dataReplicas(volume).length - absent.length)

  // A lost one has no data to keep.
  const kept = hasEnoughDisks && !isHeld ? [] : retiredReplicas(volume).map(({ node }) => node)
  const mustList = kept.length < (retiredNodes?.length ?? 0)
  const released = mustList ? withStatus(volume, { retiredNodes: unlessEmpty(kept) }) : volume

  return withWitnessesListed(released, proof, { mustList, now })
}

/**
 * The replicas that a retired one need not wait for. They follow from the record, whose change
 * begins an epoch, so that the loss of one makes no earlier report sufficient.
 */
export function silentOrFailedReplicas(volume: Volume): readonly Replica[] {
  return dataReplicas(volume).filter(({ phase }) => phase === 'Unknown' || phase === 'Failed')
}

/**
 * Names the source of a new replica as the sole copy if too few others are in sync. The new replica
 * counts among those that may have writes, so its failure would otherwise leave none current.
 */
export function listSourceOfNewReplica(state: StateView, volume: Volume, now: number): Volume {
  const stored = state.volumes.get(volume.meta.name)
  if (!stored || volume.status.soleCopies || activeWriters(volume).length > 0) return volume
  if (dataReplicas(volume).length <= dataReplicas(stored).length) return volume

  const proof = proveRedundancy(state, stored)
  if (!proof || proof.diskCount >= recordedCopies(stored)) return volume
  return withWitnessesListed(volume, proof, { mustList: true, now })
}

function withCopies(volume: Volume, copies: number): Volume {
  if (copies === recordedCopies(volume)) return volume
  return withStatus(volume, { copies: copies === MINIMUM_COPIES ? undefined : copies })
}

/** Undefined unless at least one disk is proven to have every write in this epoch. */
function proveRedundancy(state: StateView, volume: Volume): Proof | undefined {
  const witnesses = findWitnesses(state, volume)
  if (witnesses.length === 0) return undefined

  // Each disk must say so itself, because a writer can miss that a peer has become Inconsistent.
  const diskCountOf = (witness: Replica): number =>
    inSyncWith(state, volume, witness).filter(
      (replica) => isFresh(state, replica) && hasUsableData(volume, replica),
    ).length

  const diskCount = Math.min(...witnesses.map(diskCountOf))
  return diskCount > 0 ? { witnesses, diskCount } : undefined
}

function findWitnesses(state: StateView, volume: Volume): readonly Replica[] {
  const writers = activeWriters(volume)
  if (writers.length === 0) {
    const current = dataReplicas(volume).filter((one) => isCurrent(state, volume, one))
    const diskCountOf = (replica: Replica): number => inSyncWith(state, volume, replica).length
    return current.toSorted((a, b) => diskCountOf(b) - diskCountOf(a)).slice(0, 1)
  }

  // Until a writer has applied this epoch, its next write may still go to a retired replica.
  const witnesses = writers.flatMap(({ isUnconfirmed, node, stage }) => {
    const replica = findReplica(volume, node)
    if (!replica || stage !== 'Attached' || isUnconfirmed || !hasApplied(state, replica)) return []
    return replica
  })

  return witnesses.length === writers.length ? witnesses : []
}

/** Whether all later writes will be on enough disks too. */
function willStayRedundant(state: StateView, volume: Volume, { witnesses }: Proof): boolean {
  if (activeWriters(volume).length === 0) return true

  const wanted = wantedCopies(volume)
  const isAlone = volume.status.soleCopies?.some(({ stage }) => stage === 'Alone')
  return (
    !isAlone &&
    witnesses.every(
      (writer) => canEnforceCopies(state, volume, writer) && (writer.enforcedCopies ?? 0) >= wanted,
    )
  )
}

/**
 * Names the witnesses as sole copies if the count of disks no longer holds (`mustList`). Without a
 * writer, a witness also replaces entries that would need more replicas for the next proof.
 */
function withWitnessesListed(
  volume: Volume,
  { witnesses }: Proof,
  { mustList, now }: { readonly mustList: boolean; readonly now: number },
): Volume {
  const { soleCopies = [] } = volume.status
  const isVague = soleCopies.length > 1 || soleCopies.some(({ remote }) => remote)
  const replacesVague = isVague && activeWriters(volume).length === 0
  if (!replacesVague && !(mustList && soleCopies.length === 0)) return volume

  return withStatus(volume, {
    soleCopies: witnesses.map((witness) => soleCopyOn(witness, 'Guarded', now)),
  })
}
