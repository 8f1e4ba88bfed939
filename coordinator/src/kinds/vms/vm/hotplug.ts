/**
 * Checks that a VM's node can reach an added interface or disk, because the VM stays on that node.
 * Also detaches removed disks.
 */

import type { VirtualMachine } from '@keelson/shared/model'
import { sharedVolumeCheck, whyUnreachable } from '../../../placement/index.ts'
import {
  type Draft,
  dataReplicas,
  hasLocalAccess,
  isReplicated,
  replicaNodes,
  type Stamp,
  type StateView,
} from '../../../state/index.ts'
import { refusalOf, refusePrecondition } from '../../common/refuse.ts'
import { placeMovedReplica } from '../../storage/replica/move-target.ts'
import { isAssigned, releaseVolume } from '../../storage/volume/deferred-detach.ts'

/**
 * Checks the networks and volumes that an update adds to a VM. Raises FAILED_PRECONDITION if the
 * VM's node or its migration target cannot use one of them.
 */
export function checkHotplug(
  { stamp, state }: Draft,
  before: VirtualMachine,
  after: VirtualMachine,
): void {
  const { disks, interfaces, node, targetNode } = after.status
  const previous = before.status
  const addedInterfaces = interfaces.filter(
    ({ network }) => !previous.interfaces.some((existing) => existing.network === network),
  )

  const addedDisks = disks.filter(
    ({ volume }) => !previous.disks.some((existing) => existing.volume === volume),
  )

  for (const nodeName of [node, targetNode].filter((name) => name !== '')) {
    const problem = [
      ...addedInterfaces.map(({ network }) => whyUnreachable(state, network, nodeName)),
      ...addedDisks.map(({ volume }) => whyNotAttachable(state, volume, nodeName)),
      ...addedDisks.map(({ volume }) =>
        whyNoReplica(state, stamp, volume, nodeName, targetNode !== ''),
      ),
      // VMs that share a volume must run on one node. An unshared volume has no such check.
      ...addedDisks.map(({ volume }) =>
        sharedVolumeCheck(state, after.meta.name, volume)?.(nodeName),
      ),
    ].find((reason) => reason !== undefined)

    if (problem) {
      refusePrecondition(
        `cannot update VM "${after.meta.name}" on node ${nodeName}: ${problem}`,
        'migrate the VM first, or stop it so that its next start chooses another node',
      )
    }
  }
}

/**
 * Detaches the volumes that an update or deletion in the draft has taken from a VM. Pass the VM as
 * it was before that change. Each volume stays DRBD primary until the guest closes it.
 */
export function detachRemovedDisks(draft: Draft, { meta, status }: VirtualMachine): void {
  const { state } = draft
  for (const { volume } of status.disks) {
    // The VMs that have the volume after the change, including this VM if it keeps the disk.
    const remainingVms = [...state.nodeIndex.vmsOf(volume)].filter((name) =>
      draft.get('virtualMachine', name)?.status.disks.some((disk) => disk.volume === volume),
    )

    // Detach the volume from this VM's nodes, unless one of the remaining VMs is on that node.
    for (const { node } of state.volumes.get(volume)?.status.attachments ?? []) {
      if (!isAssigned(state, meta.name, node)) continue

      const isStillUsed = remainingVms.some((name) => isAssigned(state, name, node))
      if (!isStillUsed) releaseVolume(draft, volume, node, 'DiskRemoved')
    }
  }
}

function whyNotAttachable(state: StateView, name: string, node: string): string | undefined {
  const volume = state.volumes.get(name)
  if (!volume || isReplicated(volume)) return undefined

  const isLocal = volume.status.replicas.some((replica) => replica.node === node)
  return isLocal ? undefined : `volume "${name}" is on another node and is not replicated`
}

/** With local access, healing moves a replica to the VM's node, and the disk appears after that. */
function whyNoReplica(
  state: StateView,
  stamp: Stamp,
  name: string,
  node: string,
  isMigrating: boolean,
): string | undefined {
  const volume = state.volumes.get(name)
  if (!volume || !hasLocalAccess(state, volume) || replicaNodes(volume).includes(node)) {
    return undefined
  }

  const problem = `volume "${name}" has no replica there`
  if (isMigrating) return `${problem}, and the VM is migrating`

  // Only placement is asked, because the volume may not be ready to move yet.
  const refusals = dataReplicas(volume).map((leaving) => {
    const request = { stamp, volume: name, fromNode: leaving.node, toNode: node, toPool: '' }
    return refusalOf(() => placeMovedReplica(state, volume, leaving, request))
  })

  return refusals.includes(undefined) ? undefined : `${problem}, and ${refusals[0]}`
}
