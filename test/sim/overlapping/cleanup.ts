/** The work that is left to clients and to the administrator once no further faults occur. */

import { contentUidOf } from '@keelson/shared/model'
import { nodeLossImpact } from '../../../coordinator/src/kinds/cluster/node/remove-lost.ts'
import { finishedCopies } from '../../../coordinator/src/testing/operations/imports.ts'
import { copiesOf, isConsistent, nodesWithAllWrites } from '../copies.ts'
import { isInRemoteClass } from '../local-access.ts'
import { hasOnlyCopy, mayHaveOnlyCopy } from '../waits.ts'
import type { Run } from './run.ts'

/** Completes the downloads and uploads that their operations wait for. */
export async function finishTransfers({ admin, world }: Run): Promise<void> {
  const state = world.state()
  if (!state) return

  for (const { phase, uid } of [...state.table('volumeExport').values()]) {
    if (phase === 'Sending') await admin.send('EndExport', { uid, isComplete: true })
  }

  for (const progress of [...finishedCopies(state)]) {
    await admin.send('RecordImportProgress', progress)
  }
}

/** A move waits while its volume is in use on the source node, by an application or a VM. */
export async function releaseVolumes({ admin, volumes, world }: Run): Promise<void> {
  for (const volume of volumes) {
    for (const { node } of world.state()?.volumes.get(volume)?.status.attachments ?? []) {
      await admin.send('DetachVolume', { volume, node })
    }
  }

  for (const { waiting } of world.state()?.runningOperations() ?? []) {
    const [, verb, name = '', flag] =
      waiting?.remedy?.match(/^keelson vm (migrate|rescue disable) (\S+) ?(\S+)?$/) ?? []

    if (verb === 'rescue disable') await admin.send('UnrescueVirtualMachine', { name })

    if (verb === 'migrate') {
      await admin.send('MoveVirtualMachine', {
        name,
        toNode: '',
        withLocalDisks: flag === '--with-local-disks',
        allowRestart: flag === '--allow-restart',
      })
    }
  }
}

/** Runs `node delete --lost`, and returns the volumes that it announced as lost. */
export async function deleteDestroyedNode(run: Run, node: string): Promise<string[]> {
  const { admin, world } = run
  const state = world.state()
  if (!state?.nodes.has(node)) return []

  const { lost } = nodeLossImpact(state, node)
  const volumes = [...state.nodeIndex.volumesOn(node)].filter((name) => {
    const { replicas } = state.volumes.get(name)!.status
    return lost.includes(name) || replicas.every((one) => one.node === node)
  })

  // The administrator believes the announcement, so a false one would cost a healthy volume.
  for (const volume of lost.flatMap((name) => state.volumes.get(name) ?? [])) {
    if (hasOnlyCopy(world, volume, node) || mayHaveOnlyCopy(world, volume, node)) continue

    world.report(`false loss: ${volume.meta.name} is announced as lost with ${node}`)
  }

  const withoutData = lost.filter((name) => {
    // The list also has snapshots.
    if (!state.volumes.has(name)) return false

    const copies = copiesOf({ uids: [contentUidOf(state.volumes.get(name)!)] }, world.hosts)
    return !copies.some((copy) => copy.node !== node && isConsistent(copy))
  })

  const deleteVms = async (ofVolumes: readonly string[]): Promise<void> => {
    for (const name of ofVolumes.flatMap((volume) => [...state.nodeIndex.vmsOf(volume)])) {
      await admin.send('DeleteVirtualMachine', { name, keepVolumes: true, force: true })
    }
  }

  const isDeleted = !(await admin.send('LoseNode', { node, acceptDataLoss: lost.length > 0 }))
  if (isDeleted) {
    // A diskless VM outlives the last copy of its disk.
    await deleteVms(withoutData)
    return volumes
  }

  await admin.send('ConfirmNodeOff', { node, why: 'it is destroyed' })
  await deleteVms(volumes)

  const refusal = await admin.send('LoseNode', { node, acceptDataLoss: lost.length > 0 })
  if (refusal) world.report(`node stays: ${refusal.message}`)
  return volumes
}

/**
 * A diskless writer can lose its last replica between the deletion of another one's node and its
 * next report. Nobody can then prove where its writes are, and the status advises `--force`. The
 * administrator follows that only for a replica that has every write, so it excuses no loss.
 */
export async function forceAfterUnprovenDeletion({ admin, world }: Run): Promise<void> {
  for (const volume of [...(world.state()?.volumes.values() ?? [])]) {
    const { conditions, retiredNodes = [], soleCopies = [] } = volume.status
    const hasDeletedNode = retiredNodes.some((node) => !world.state()?.nodes.has(node))
    const hadRemoteWriter = isInRemoteClass(world, volume) && soleCopies.some((one) => one.remote)
    if (!hasDeletedNode || !hadRemoteWriter) continue

    const advice = conditions.find(({ type }) => type === 'Writable')?.message
    const node = advice?.match(/keelson volume attach \S+ --node (\S+) --force$/)?.[1]
    if (node === undefined || !nodesWithAllWrites(world, volume).includes(node)) continue

    await admin.send('AttachVolume', { volume: volume.meta.name, node, sharedMs: 0, force: true })
  }
}

/** The outdated replicas of a lost volume remain until it is deleted, after its snapshots. */
export async function deleteVolumes(
  { admin, world }: Run,
  volumes: readonly string[],
): Promise<void> {
  for (const volume of volumes) {
    for (const name of [...(world.state()?.nodeIndex.snapshotsOf(volume) ?? [])]) {
      await admin.send('DeleteSnapshot', { name })
    }

    await admin.send('DeleteVolume', { name: volume })
  }
}
