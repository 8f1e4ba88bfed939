/** Checks whether a running VM can be live-migrated, and to which nodes. */

import type { VirtualMachine } from '@keelson/shared/model'
import { bridgeNamed } from '../../../placement/index.ts'
import { isReplicated, type StateView, type VmRecord } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { whyCpuIncompatible } from './guest-cpu.ts'
import { whyQemuTooOld } from './layout.ts'
import { LIBVIRT } from './libvirt.ts'
import { needsPlacement } from './phase.ts'

/** The capability of agents that support live migration. */
const LIVE_MIGRATION_CAPABILITY = 'machine-move'

/** A reason code and a message. */
export interface MigrationObstacle {
  readonly reason: string
  readonly message: string
}

/** Why a VM cannot be migrated live to any node; undefined if no obstacle is known. */
export function whyNotLiveMigratable(
  state: StateView,
  { binding, spec, status }: VmRecord,
): MigrationObstacle | undefined {
  const { confidentialMode, devices } = spec.compute
  const isLibvirt = status.engine?.name === LIBVIRT
  if (isLibvirt && !supportsLiveMigration(state, status.node)) {
    return { reason: 'Restarted', message: 'libvirt restarts it on the target node' }
  }

  if (spec.evictionPolicy === 'Restart') {
    return { reason: 'Restarted', message: 'its eviction policy is Restart' }
  }

  if (devices.length > 0) {
    const count = devices.reduce((sum, device) => sum + device.count, 0)
    const noun = count === 1 ? 'device' : 'devices'
    return { reason: 'Devices', message: `it has ${count} passthrough ${noun}` }
  }

  if (confidentialMode) {
    return { reason: 'Confidential', message: `its memory is encrypted with ${confidentialMode}` }
  }

  if (isLibvirt && status.reserved?.numaNodes.some(({ cpuIds }) => cpuIds.length > 0)) {
    return { reason: 'Processors', message: 'it has pinned CPUs' }
  }

  // `binding` lists the host resources that the running guest is tied to, whatever its spec says.
  if (binding?.node === status.node) {
    return {
      reason: 'Processors',
      message: 'it is bound to NUMA nodes, CPUs or devices of its node',
    }
  }

  const unreplicatedDisk = status.disks.find(({ volume }) => {
    const record = state.volumes.get(volume)
    return record !== undefined && !isReplicated(record)
  })
  if (!unreplicatedDisk) return undefined
  return { reason: 'Volumes', message: `volume "${unreplicatedDisk.volume}" is not replicated` }
}

function supportsLiveMigration(state: StateView, node: string): boolean {
  return state.nodes.get(node)?.status.capabilities.includes(LIVE_MIGRATION_CAPABILITY) ?? false
}

/**
 * Why a libvirt guest cannot migrate to a node that could start it; undefined if it can. The result
 * is stable while the nodes are unchanged, so it does not flip during a migration.
 */
export function whyNotMigratableTo(
  state: StateView,
  vm: VirtualMachine,
  toNode: string,
): string | undefined {
  if (!supportsLiveMigration(state, toNode)) return 'its agent does not support live migration'

  const { status } = vm
  const incompatible = whyQemuTooOld(state, vm, toNode) ?? whyCpuIncompatible(state, vm, toNode)
  if (incompatible) return incompatible

  // An interface without a port key is on a node bridge, which needs the same name on both nodes.
  const mismatchedNic = status.interfaces.find(
    ({ network, portKey }) =>
      portKey === undefined &&
      bridgeNamed(state, status.node, network) !== bridgeNamed(state, toNode, network),
  )

  return mismatchedNic && `network ${mismatchedNic.network} uses a different bridge there`
}

/** The nodes to which a libvirt guest cannot migrate live, each with the reason. */
export function incompatibleMigrationTargets(
  state: StateView,
  vm: VirtualMachine,
): ReadonlyMap<string, string> {
  if (vm.status.engine?.name !== LIBVIRT) return new Map()

  const incompatible = new Map<string, string>()
  for (const [name, { status }] of state.nodes.entries()) {
    const canRunVms = status.capabilities.includes('machine')
    const reason = canRunVms ? whyCannotReceive(state, vm, name) : 'it cannot run VMs now'
    if (reason !== undefined) incompatible.set(name, reason)
  }

  return incompatible
}

/** Why a new live migration of the VM cannot target the node; undefined if it can. */
function whyCannotReceive(state: StateView, vm: VirtualMachine, node: string): string | undefined {
  const assignmentId = assignmentRecordId(node, { kind: 'machine', name: vm.meta.name })
  if (state.table('hostItem').has(assignmentId)) return 'it has not released the VM yet'

  return whyNotMigratableTo(state, vm, node)
}

/**
 * The node to which libvirt is live-migrating the VM. Undefined if the VM is not migrating, its
 * local disks are still moving, or it has to be restarted on the target instead.
 */
export function liveMigrationTarget(state: StateView, vm: VmRecord): string | undefined {
  const { meta, spec, status } = vm
  const { engine, targetNode } = status
  if (vm.diskMoves) return undefined

  const isLibvirtMigration = targetNode !== '' && engine?.name === LIBVIRT
  if (!isLibvirtMigration || !needsPlacement(spec) || meta.deletionRequestedAt !== undefined) {
    return undefined
  }

  const isLive = !whyNotLiveMigratable(state, vm) && !whyNotMigratableTo(state, vm, targetNode)
  return isLive ? targetNode : undefined
}

/** Whether the VM's last migration failed or was cancelled. None is then repeated automatically. */
export function hasLastMigrationFailed(state: StateView, name: string): boolean {
  const [last] = [...state.operations.values()]
    .filter(({ kind, subject }) => kind === 'VirtualMachineMove' && subject === `vm/${name}`)
    .sort((a, b) => (b.finishedAt ?? 0) - (a.finishedAt ?? 0))

  return (last?.phase ?? 'Succeeded') !== 'Succeeded'
}
