/**
 * Decides whether a volume may wait for a broken node. It asks the disks and the kernels. Of the
 * record it reads only the members, the sole copies and the retired nodes, as the API shows them.
 */

import { contentUidOf, isDiskful, type Volume } from '@keelson/shared/model'
import { committedVolume } from './committed.ts'
import { nodesWithAllWrites } from './copies.ts'
import { isInRemoteClass } from './local-access.ts'
import type { World } from './world.ts'

/** Whether the node has data of the volume, and no replica that stays elsewhere has every write. */
export function hasOnlyCopy(world: World, volume: Volume, node: string): boolean {
  return holdsData(volume, node) && completeReplicas(world, volume, node).length === 0
}

/** Whether the record leaves open that the node's disk has a write that the others lack. */
export function mayHaveOnlyCopy(world: World, volume: Volume, node: string): boolean {
  const record = committedVolume(world.disk, contentUidOf(volume))
  if (!record || !holdsData(record, node)) return false

  const { retiredNodes = [], soleCopies = [] } = record.status
  if (soleCopies.some((grant) => grant.node === node && !grant.remote)) return true

  // A writer's own disk has whatever it acknowledged, so no doubt remains. That does not cover what
  // a diskless second primary of a Remote class may have sent elsewhere.
  const complete = completeReplicas(world, volume, node)
  const removesDoubt = (writer: string): boolean =>
    resourceOn(world, volume, writer)?.role === 'Primary' &&
    !soleCopies.some((one) => one.remote && one.node !== writer && isInRemoteClass(world, record))
  if (complete.some(removesDoubt)) return false

  // DRBD 8.4 calls a disk that came up alone Consistent. It may have failed under this writer, and
  // nobody can ask a fenced node whether it obeyed the order to become one.
  const uid = contentUidOf(volume)
  const isWriter =
    record.status.writers?.some((writer) => writer.node === node && writer.stage !== 'Waiting') ||
    record.status.attachments?.some((attachment) => attachment.node === node) ||
    world.host(node).promotions.mayBePrimary(uid)
  if (
    isWriter &&
    complete.every((other) => resourceOn(world, volume, other)?.disk === 'Consistent')
  ) {
    return true
  }

  // A writer without a disk, because its class allows that or its disk failed, or an unknown one
  // may have reached only this node. A write on two disks may be on this one and on a retired one,
  // which no longer connects.
  const mayBeDiskless = (writer: string): boolean =>
    writer === '' ||
    isInRemoteClass(world, record) ||
    world.host(writer).promotions.hasDiskFailed(uid)

  const isAnywhere = soleCopies.some((grant) => grant.remote && mayBeDiskless(grant.node))

  return isAnywhere || retiredNodes.some((other) => other !== node)
}

/** Whether the node could write without its peers, so that only fencing proves it has stopped. */
export function needsFencing({ disk, drbd }: World, volume: Volume, node: string): boolean {
  const { soleCopies = [] } = committedVolume(disk, contentUidOf(volume))?.status ?? {}
  return drbd === 8 || soleCopies.some((grant) => grant.node === node)
}

function holdsData({ status }: Volume, node: string): boolean {
  const hasReplica = status.replicas.some((one) => one.node === node && isDiskful(one))
  return hasReplica || (status.retiredNodes ?? []).includes(node)
}

function completeReplicas(world: World, volume: Volume, without: string): string[] {
  const stays = (node: string): boolean =>
    volume.status.replicas.some((one) => one.node === node && one.phase !== 'Deleting')

  return nodesWithAllWrites(world, volume).filter((node) => node !== without && stays(node))
}

function resourceOn({ hosts }: World, volume: Volume, node: string) {
  const resources = hosts.find(({ name }) => name === node)?.replicated.list() ?? []
  return resources.find(({ uid }) => uid === contentUidOf(volume))
}
