/** The only place that decides on how many disks a write has to be. */

import type { QuorumMode, Replica, Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { copiesFor, recordedCopies } from './copies.ts'
import { dualPrimaryDisks, isDualPrimary, quorumLenderOf } from './dual-primary.ts'
import { dataReplicas } from './replicas.ts'
import { replicationProfileOf } from './replication.ts'

/** The quorum mode of the volume's storage class. */
export function quorumModeOf(state: StateView, volume: Volume): QuorumMode {
  return state.classes.get(volume.spec.storageClass)?.spec.replication?.quorum ?? 'Auto'
}

/** The disks that the next write needs. The target of a move does not raise the number. */
export function wantedCopies(volume: Volume): number {
  return copiesFor(Math.min(volume.spec.replicas, dataReplicas(volume).length))
}

/** Whether the volume is not meant to wait for a second disk. */
export function writesAloneByDesign(state: StateView, volume: Volume): boolean {
  return quorumModeOf(state, volume) === 'Off' || dataReplicas(volume).length < 2
}

/** The UpToDate disks without which DRBD completes no write on the node; undefined for one. */
export function requiredCopies(state: StateView, volume: Volume, node: string): number | undefined {
  const { retiredNodes = [], soleCopies = [], writers = [] } = volume.status
  if (soleCopies.some((copy) => copy.node === node && copy.stage === 'Alone')) return undefined

  // A writer of such a volume has the grant above, unless it has yet to be proven current.
  // One that is detaching may still have writes in flight.
  const { isUnconfirmed, stage } = writers.find((writer) => writer.node === node) ?? {}
  const isWriting = stage === 'Attached' || stage === 'Detaching'
  if (writesAloneByDesign(state, volume) && !isWriting) return undefined

  if (isDualPrimary(volume)) return dualPrimaryCopiesOn(volume, node)
  if (!isUnconfirmed) return wantedCopies(volume)

  // Another node's writes may be on any disk, and DRBD tells a running primary so only when it
  // connects to one of them anew.
  const mayLackWrites = soleCopies.some((copy) => copy.node !== node)
  const diskCount = dataReplicas(volume).length + retiredNodes.length
  return mayLackWrites ? Math.max(wantedCopies(volume), diskCount) : provingCopies(volume)
}

/** The disks that a confirmed writer with a disk needs, unless it has a grant. */
export function usualCopies(volume: Volume): number {
  const wanted = wantedCopies(volume)
  return isDualPrimary(volume) ? Math.max(wanted, dualPrimaryDisks(volume).length) : wanted
}

function dualPrimaryCopiesOn(volume: Volume, node: string): number {
  const lender = quorumLenderOf(volume) ?? node

  // A node that is one disk short would keep its quorum, with a client as its tiebreaker.
  return lender === node ? usualCopies(volume) : dataReplicas(volume).length + 2
}

/** So many disks that they include one of any that another node may have written to. */
export function provingCopies(volume: Volume, addedReplicas: number = 0): number {
  const diskCount = dataReplicas(volume).length + addedReplicas
  const retiredCount = volume.status.retiredNodes?.length ?? 0
  return Math.max(wantedCopies(volume), diskCount + retiredCount - recordedCopies(volume) + 1)
}

/**
 * Whether an isolated writer reports a loss of quorum, on which its node stops the guest. DRBD 8.4
 * only freezes. A node that has booted without DRBD does not change the answer.
 */
export function needsQuorum(state: StateView, volume: Volume): boolean {
  const support = dataReplicas(volume).map(
    ({ node }) => replicationProfileOf(state.nodes.get(node))?.quorum,
  )

  return support.includes(true) && !support.includes(false) && !writesAloneByDesign(state, volume)
}

/** Whether the replicas that are Ready on other nodes could prove that they have every write. */
export function canProveWritesWithout(
  state: StateView,
  volume: Volume,
  lost: readonly string[],
): boolean {
  const { retiredNodes = [], soleCopies = [] } = volume.status
  const isMissing = ({ node, phase }: Replica): boolean =>
    lost.includes(node) || phase !== 'Ready' || state.nodes.get(node)?.status.phase !== 'Online'

  const missing = dataReplicas(volume).filter(isMissing)
  return isProvableWithout(
    { copies: recordedCopies(volume), retiredCount: retiredNodes.length, soleCopies },
    missing.map(({ node }) => node),
  )
}

/** Where a volume's writes are. `N` identifies a node. */
export interface WriteRecord<N> {
  /** The disks that have each write, unless there is a sole copy. */
  readonly copies: number
  /** The replicas that have left, but may still have been among those disks. */
  readonly retiredCount: number
  readonly soleCopies: readonly { readonly node: N; readonly remote?: boolean }[]
}

/** Whether the other data replicas are sure to have every write without those on `missing`. */
export function isProvableWithout<N>(record: WriteRecord<N>, missing: readonly N[]): boolean {
  const { copies, retiredCount, soleCopies } = record
  if (soleCopies.length === 0) return missing.length + retiredCount < copies

  // The writes of a remote writer can be on any one replica.
  return soleCopies.every(({ node, remote }) =>
    remote ? missing.length === 0 : !missing.includes(node),
  )
}
