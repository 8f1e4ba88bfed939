/**
 * Says which volumes can be used only on a node with a replica, and which of them therefore have
 * to share nodes. The attach enforces this, and everything that chooses nodes plans for it.
 */

import { isDiskful, VOLUME_GROUP_LABEL, type Volume } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { dataReplicas, isReplicated } from './replicas.ts'
import { isLimitedToTwoNodes } from './replication.ts'
import { createGrouping } from './selections.ts'

/** Whether the class lets nodes without a replica attach. A volume without a class does not. */
export function allowsRemoteAccess(state: StateView, storageClass: string): boolean {
  return state.classes.get(storageClass)?.spec.access === 'Remote'
}

/** Whether a volume uses DRBD, but may be attached only on the nodes of its replicas. */
export function hasLocalAccess(state: StateView, volume: Volume): boolean {
  if (!isReplicated(volume)) return false

  // DRBD 8.4 serves no diskless client, whatever the class allows.
  return !allowsRemoteAccess(state, volume.spec.storageClass) || isLimitedToTwoNodes(state, volume)
}

/** Those of the named volumes that have local access. */
export function volumesWithLocalAccess(state: StateView, names: readonly string[]): Volume[] {
  return names
    .flatMap((name) => state.volumes.get(name) ?? [])
    .filter((volume) => hasLocalAccess(state, volume))
}

/** The nodes with a data replica that is not being deleted, in sync or not. */
export function replicaNodes(volume: Volume): string[] {
  return dataReplicas(volume).map(({ node }) => node)
}

/** The nodes of the replicas once the volume's running move has ended. */
export function futureReplicaNodes(volume: Volume): string[] {
  const { fromNode, toNode } = volume.status.move ?? {}
  return replicaNodes(volume).filter((node) => !toNode || node !== fromNode)
}

/** The nodes that have a replica of each volume. */
export function commonNodes(
  volumes: readonly Volume[],
  nodesOf: (volume: Volume) => readonly string[] = replicaNodes,
): string[] {
  const [first = [], ...others] = volumes.map(nodesOf)
  return first.filter((node) => others.every((nodes) => nodes.includes(node)))
}

/** Whether the node is attached without a replica. It keeps that attachment under any class. */
export function isDisklessWriter({ status }: Volume, node: string): boolean {
  return (
    (status.attachments?.some((attachment) => attachment.node === node) ?? false) &&
    status.replicas.some((replica) => replica.node === node && !isDiskful(replica))
  )
}

/** The other volumes with local access that one node has to attach together with this one. */
export function companionsOf(state: StateView, volume: Volume): Volume[] {
  if (!hasLocalAccess(state, volume)) return []

  const { name } = volume.meta
  const disks = [...state.nodeIndex.vmsOf(name)].flatMap(
    (vm) => state.virtualMachines.get(vm)?.status.disks.map((disk) => disk.volume) ?? [],
  )

  const group = groupKeyOf(volume)
  const members = group === '' ? [] : volumesByGroup(state.volumes, group)
  const names = new Set([...disks, ...members.map(({ meta }) => meta.name)])
  names.delete(name)
  return volumesWithLocalAccess(state, [...names].sort())
}

/** A tenant's label must not make another tenant's volumes move. */
function groupKeyOf({ meta }: Volume): string {
  const group = meta.labels[VOLUME_GROUP_LABEL]
  return group ? `${meta.tenant ?? ''}/${group}` : ''
}

const volumesByGroup = createGrouping(groupKeyOf)
