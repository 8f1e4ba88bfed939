/**
 * Finds the VMs, attachments and snapshots that depend on a volume, and refuses the changes that
 * they block.
 */

import { isExpendable, type VirtualMachine, type Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { hasLocalAccess } from '../../../state/index.ts'
import { isOnline, requireFound } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { isInFailedPool } from './failed-pools.ts'
import { restoreInProgress } from './snapshot-copies.ts'
import { findReplica } from './status.ts'

/**
 * The names of the volume's snapshots that a schedule or backup is still taking. A drain waits for
 * them.
 */
export function pendingExpendableSnapshots(state: StateView, name: string): readonly string[] {
  return [...state.nodeIndex.snapshotsOf(name)].filter((id) => {
    const snapshot = state.snapshots.get(id)!
    return isExpendable(snapshot) && snapshot.status.phase === 'Pending'
  })
}

/**
 * The snapshots that block a volume's deletion. An expendable snapshot, taken by a schedule or
 * backup, blocks it only while another volume is being restored from that snapshot.
 */
export function blockingSnapshots(state: StateView, name: string): ReadonlySet<string> {
  const ids = [...state.nodeIndex.snapshotsOf(name)].filter((id) => {
    const snapshot = state.snapshots.get(id)!
    if (!isExpendable(snapshot)) return true

    const restoreTarget = restoreInProgress(state, snapshot)
    return restoreTarget !== undefined && restoreTarget !== name
  })

  return new Set(ids)
}

/** Raises FAILED_PRECONDITION if the volume has snapshots, which its deletion would destroy. */
export function refuseWithSnapshots(state: StateView, name: string): void {
  const blocking = blockingSnapshots(state, name)
  const vmSnapshots = [...blocking].flatMap(
    (id) => state.snapshots.get(id)!.status.vmSnapshot ?? [],
  )

  // Snapshots that belong to a VM snapshot are deleted through it, so name any VM snapshots first.
  // The summary of an empty set is empty.
  const summary =
    summarizeNames(new Set(vmSnapshots), 'VM snapshot') || summarizeNames(blocking, 'snapshot')
  if (summary !== '') {
    refuseVolumeInUse({ meta: { name } }, `has ${summary}`, 'delete the snapshots first')
  }
}

/**
 * Raises FAILED_PRECONDITION if the volume is attached or still primary on an online node, whose
 * pending writes would hang once the other replicas are deleted. An offline node does not count:
 * it releases the volume when it returns.
 */
export function refuseAttached(state: StateView, volume: Volume): void {
  const { attachments = [], replicas } = volume.status
  const nodes = attachments.map(({ node }) => node).filter((node) => isOnline(state, node))
  if (nodes.length > 0) {
    refuseVolumeInUse(volume, `is attached on ${nodes.join(' and ')}`, 'detach it first')
  }

  const stillPrimary = replicas.find(
    ({ node, replication }) => replication?.role === 'Primary' && isOnline(state, node),
  )
  if (stillPrimary) {
    refuseVolumeInUse(
      volume,
      `is still primary on ${stillPrimary.node}, being detached`,
      'try again once it is detached',
    )
  }
}

/** Raises FAILED_PRECONDITION if any VM uses the volume. */
export function refuseInUse(state: StateView, name: string): void {
  const summary = summarizeNames(state.nodeIndex.vmsOf(name), 'VM')
  const remedy = 'delete the VMs or detach the disk from them first'
  if (summary !== '') refuseVolumeInUse({ meta: { name } }, `is used by ${summary}`, remedy)
}

/** Formats a count and up to five names, such as "2 snapshots: a, b". Empty if there are none. */
function summarizeNames(names: ReadonlySet<string>, noun: string): string {
  if (names.size === 0) return ''

  const firstNames = [...names].sort().slice(0, 5).join(', ')
  return `${names.size} ${noun}${names.size > 1 ? 's' : ''}: ${firstNames}`
}

/**
 * A VM that is placed on the node or migrates to it, and needs the replica there. Local access
 * keeps no replica that is lost with its node or pool, because that one has to be replaced.
 */
export function vmRequiringLocalReplica(
  state: StateView,
  volume: Volume,
  node: string,
): string | undefined {
  const replica = findReplica(volume, node)
  const isUsable = replica && isOnline(state, node) && !isInFailedPool(state, replica)
  const isNeededByAll = isUsable && hasLocalAccess(state, volume)

  return [...state.nodeIndex.vmsOf(volume.meta.name)].sort().find((name) => {
    const { spec, status } = requireFound(state.virtualMachines.get(name), 'vm', name)
    const isOnNode = status.node === node || status.targetNode === node
    return isOnNode && (isNeededByAll || spec.volumeLocality === 'Required')
  })
}

/**
 * Describes the VM or attachment that uses the volume on a node, and the command that releases it.
 * Undefined if the volume is not attached there, or during a live migration.
 */
export function describeAttachedUse(
  state: StateView,
  { meta, status }: Volume,
  node: string,
): { readonly problem: string; readonly remedy: string } | undefined {
  if (!status.attachments?.some((attachment) => attachment.node === node)) return undefined

  const vms = [...state.nodeIndex.vmsOf(meta.name)]
    .sort()
    .map((name) => state.virtualMachines.get(name)!)

  const vm = vms.find((candidate) => candidate.status.node === node)

  // The VM here has a migration target or, if no VM is here, the volume is in dual-primary mode.
  const isMigrating = vm?.status.targetNode || (!vm && status.attachments.length > 1)
  if (isMigrating) return undefined

  if (vm) {
    return {
      problem: `is in use by VM "${vm.meta.name}" on ${node}`,
      remedy: `${commandToVacate(vm)}, then move the volume again`,
    }
  }

  return {
    problem: `is attached on ${node}`,
    remedy: `keelson volume detach ${meta.name} --node ${node}, then move it again`,
  }
}

/**
 * The CLI command to suggest as the next step for getting a VM off its node. It depends on whether
 * the VM is in rescue mode, may leave the node, and can be live-migrated.
 */
export function commandToVacate({ meta: { name }, spec, status }: VirtualMachine): string {
  if (status.rescue) return `keelson vm rescue disable ${name}`
  if (spec.rules.pinned || spec.evictionPolicy === 'Block') return `keelson vm stop ${name}`

  const liveMigratable = status.conditions.find(({ type }) => type === 'LiveMigratable')
  if (liveMigratable?.status !== 'False') return `keelson vm migrate ${name}`

  const flag = liveMigratable.reason === 'Volumes' ? '--with-local-disks' : '--allow-restart'
  return `keelson vm migrate ${name} ${flag}`
}
