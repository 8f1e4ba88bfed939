/**
 * Says whose disks two primaries need. DRBD never outdates a primary, so one that missed a write of
 * the other would go on with stale data. No write may therefore complete without both of them.
 */
import { isDiskful, type Replica, type Volume } from '@keelson/shared/model'
import { dataReplicas } from './replicas.ts'

/** Whether two nodes are attached, or one of them has been detached and may still write. */
export function isDualPrimary({ status }: Volume): boolean {
  return status.dualPrimary !== undefined || (status.attachments?.length ?? 0) > 1
}

/** Whether the node is one of two primaries, and completes no write without the other one. */
export function waitsForPartner({ status }: Volume, node: string): boolean {
  const { dualPrimary, soleCopies = [], writers = [] } = status
  const primaries = dualPrimary?.primaries ?? []
  const hasGrant = soleCopies.some((copy) => copy.node === node)
  const isWriter = (one: string): boolean => writers.some((writer) => writer.node === one)

  return primaries.includes(node) && primaries.every(isWriter) && !hasGrant
}

/** Whether the peers refuse the node's replica for as long as there are two primaries. */
export function isExcluded({ status }: Volume, node: string): boolean {
  return status.dualPrimary?.excludedNodes.includes(node) ?? false
}

/** Whether `node` refuses `peer`, a migration target that the source is to go on without. */
export function isolatesTarget({ status }: Volume, node: string, peer: string): boolean {
  const { isolatedNode, primaries = [] } = status.dualPrimary ?? {}
  return peer === isolatedNode && !primaries.includes(node)
}

/**
 * Every disk that may take a write. Quorum only counts disks, so a primary waits for the other one
 * only if it needs all of these.
 */
export function dualPrimaryDisks(volume: Volume): readonly Replica[] {
  return dataReplicas(volume).filter(
    (replica) => !isExcluded(volume, replica.node) && !borrowsQuorum(volume, replica),
  )
}

/**
 * The one of two primaries that has a disk, if the other has none. That other borrows quorum from
 * any peer, so every node but this one must be told a number that it cannot reach.
 */
export function quorumLenderOf(volume: Volume): string | undefined {
  const { replicas, writers = [] } = volume.status
  const primaries = replicas.filter(({ node }) =>
    writers.some((writer) => writer.node === node && writer.stage !== 'CutOff'),
  )

  const withDisk = primaries.filter((replica) => !borrowsQuorum(volume, replica))
  return withDisk.length === 1 && primaries.length > 1 ? withDisk[0]!.node : undefined
}

/** Whether the replica is a client, or that of a writer whose disk has failed. */
function borrowsQuorum({ status }: Volume, replica: Replica): boolean {
  const isWriter = status.writers?.some(({ node }) => node === replica.node) ?? false
  return !isDiskful(replica) || (isWriter && replica.replication?.disk === 'Diskless')
}
