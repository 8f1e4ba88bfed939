/**
 * Finds the VMs, attachments and snapshots that depend on a volume, and refuses the changes that
 * they block.
 */
import { isExpendable, type VirtualMachine, type Volume } from '@keelson/shared/model'
import type { StateView } from '../../../state/index.ts'
import { isOnline, requireFound } from '../../common/lookup.ts'
import { refuseVolumeInUse } from '../../common/refuse.ts'
import { restoreInProgress } from './snapshot-copies.ts'

/** The volume's snapshots that a schedule or backup is taking. A drain waits for them. */
export function pendingExpendableSnapshots(state: StateView, name: string): readonly string[] {
  return [...state.nodeIndex.snapshotsOf(name)].filter((id) => {
    const snapshot = state.snapshots.get(id)!
    return isExpendable(snapshot) && snapshot.status.phase === 'Pending'
  })
}

/** The snapshots that keep a volume from being deleted. Expendable ones do only while in use. */
export function blockingSnapshots(state: StateView, name: string): ReadonlySet<string> {
  const ids = [...state.nodeIndex.snapshotsOf(name)].filter((id) => {
    const snapshot = state.snapshots.get(id)!
    if (!isExpendable(snapshot)) return true
    return (restoreInProgress(state, snapshot) ?? name) !== name
  })

  return new Set(ids)
}

/** FAILED_PRECONDITION while a volume has snapshots: their data would go with it. */
export function refuseWithSnapshots(state: StateView, name: string): void {
  const blocking = blockingSnapshots(state, name)
  const ofVms = [...blocking].flatMap((id) => state.snapshots.get(id)!.status.vmSnapshot ?? [])
  const told = toldOf(new Set(ofVms), 'VM snapshot') || toldOf(blocking, 'snapshot')
  if (told !== '') {
    refuseVolumeInUse({ meta: { name } }, `has ${told}`, 'delete the snapshots first')
  }
}

/**
 * FAILED_PRECONDITION while the volume is used on a node, or is just being detached there: without
 * the data of the others its last writes would never end. A node that is offline cannot hinder it:
 * it lets go when it is back.
 */
export function refuseAttached(state: StateView, volume: Volume): void {
  const { attachments = [], replicas } = volume.status
  const nodes = attachments.map(({ node }) => node).filter((node) => isOnline(state, node))
  if (nodes.length > 0) {
    refuseVolumeInUse(volume, `is attached on ${nodes.join(' and ')}`, 'detach it first')
  }

  const late = replicas.find(
    ({ node, replication }) => replication?.role === 'Primary' && isOnline(state, node),
  )
  if (late) {
    refuseVolumeInUse(
      volume,
      `is still primary on ${late.node}, being detached`,
      'try again once it is detached',
    )
  }
}

/** FAILED_PRECONDITION while VMs use a volume. */
export function refuseInUse(state: StateView, name: string): void {
  const told = toldOf(state.nodeIndex.vmsOf(name), 'VM')
  const remedy = 'delete the VMs or detach the disk from them first'
  if (told !== '') refuseVolumeInUse({ meta: { name } }, `is used by ${told}`, remedy)
}

/** "2 snapshots: a, b"; empty for none. */
function toldOf(names: ReadonlySet<string>, noun: string): string {
  if (names.size === 0) return ''
  return `${names.size} ${noun}${names.size > 1 ? 's' : ''}: ${[...names].sort().slice(0, 5).join(', ')}`
}

/** A VM that runs on or migrates to the node and needs a local replica. */
export function vmRequiringLocalReplica(
  state: StateView,
  { meta }: Volume,
  node: string,
): string | undefined {
  return [...state.nodeIndex.vmsOf(meta.name)].sort().find((name) => {
    const { spec, status } = requireFound(state.virtualMachines.get(name), 'vm', name)
    const there = status.node === node || status.targetNode === node
    return spec.volumeLocality === 'Required' && there
  })
}

/** What has the volume attached on a node, and how to end that. A migrating VM does not count. */
export function attachedUser(
  state: StateView,
  { meta, status }: Volume,
  node: string,
): { readonly problem: string; readonly remedy: string } | undefined {
  if (!status.attachments?.some((one) => one.node === node)) return undefined

  const vms = [...state.nodeIndex.vmsOf(meta.name)]
    .sort()
    .map((name) => state.virtualMachines.get(name)!)

  const vm = vms.find((one) => one.status.node === node)
  if (vm?.status.targetNode || (!vm && status.attachments.length > 1)) return undefined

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

/** The next command that gets a VM off its node. A plain `vm migrate` is refused for many VMs. */
export function commandToVacate({ meta: { name }, spec, status }: VirtualMachine): string {
  if (status.rescue) return `keelson vm rescue disable ${name}`
  if (spec.rules.pinned || spec.evictionPolicy === 'Block') return `keelson vm stop ${name}`

  const live = status.conditions.find(({ type }) => type === 'LiveMigratable')
  if (live?.status !== 'False') return `keelson vm migrate ${name}`

  const flag = live.reason === 'Volumes' ? '--with-local-disks' : '--allow-restart'
  return `keelson vm migrate ${name} ${flag}`
}
