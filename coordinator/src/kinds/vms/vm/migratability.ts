/** Checks whether a running VM can be live-migrated, and to which nodes. */

import type { VirtualMachine } from '@keelson/shared/model'
import { bridgeNamed } from '../../../placement/index.ts'
import type { StateView, VmRecord } from '../../../state/index.ts'
import { assignmentRecordId } from '../../common/assignment.ts'
import { isReplicated } from '../../storage/volume/attach.ts'
import { whyCpuIncompatible } from './guest-cpu.ts'
import { whyQemuTooOld } from './layout.ts'
import { LIBVIRT } from './libvirt.ts'
import { needsPlacement } from './phase.ts'
import { whyAgentTooOld } from './unsupported.ts'

/** The capability of agents that support live migration. */
const CAPABILITY = 'machine-move'

/** A reason code and a message. */
export interface MigrationObstacle {
  readonly reason: string
  readonly message: string
}

/** What keeps a VM from being migrated live; undefined if nothing is known to. */
export function whyNotLiveMigratable(
  state: StateView,
  { binding, spec, status }: VmRecord,
): MigrationObstacle | undefined {
  const { confidentialMode, devices } = spec.compute
  const isOnAgent = status.engine?.name === LIBVIRT
  if (isOnAgent && !canMove(state, status.node)) {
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

  if (isOnAgent && status.reserved?.numaNodes.some(({ cpuIds }) => cpuIds.length > 0)) {
    return { reason: 'Processors', message: 'it has pinned CPUs' }
  }

  if (binding?.node === status.node) {
    return {
      reason: 'Processors',
      message: 'it is bound to NUMA nodes, CPUs or devices of its node',
    }
  }

  const alone = status.disks.find(({ volume }) => {
    const record = state.volumes.get(volume)
    return record !== undefined && !isReplicated(record)
  })
  if (!alone) return undefined
  return { reason: 'Volumes', message: `volume "${alone.volume}" is not replicated` }
}

function canMove(state: StateView, node: string): boolean {
  return state.nodes.get(node)?.status.capabilities.includes(CAPABILITY) ?? false
}

/**
 * Why a libvirt guest cannot migrate to a node that could start it; undefined if it can. The result
 * is stable while the nodes are unchanged, so it does not flip during a migration.
 */
export function whyNotMigratableTo(
  state: StateView,
  vm: VirtualMachine,
  to: string,
): string | undefined {
  if (!canMove(state, to)) return 'its agent does not support live migration'

  const { status } = vm
  const incompatible = whyQemuTooOld(state, vm, to) ?? whyCpuIncompatible(state, vm, to)
  if (incompatible) return incompatible

  const differs = status.interfaces.find(
    ({ network, portKey }) =>
      portKey === undefined &&
      bridgeNamed(state, status.node, network) !== bridgeNamed(state, to, network),
  )

  return differs && `network ${differs.network} uses a different bridge there`
}

/** Nodes that cannot take a guest which agents run, as it runs now, with the reason. */
export function incompatibleMigrationTargets(
  state: StateView,
  vm: VirtualMachine,
): ReadonlyMap<string, string> {
  if (vm.status.engine?.name !== LIBVIRT) return new Map()

  const unfit = new Map<string, string>()
  const { meta, spec } = vm
  for (const [name, { status }] of state.nodes.entries()) {
    const item = assignmentRecordId(name, { kind: 'machine', name: meta.name })
    const why = !status.capabilities.includes('machine')
      ? 'it cannot run VMs now'
      : state.table('hostItem').has(item)
        ? 'it has not released the VM yet'
        : (whyNotMigratableTo(state, vm, name) ??
          whyAgentTooOld(state, spec, meta.tenant ?? '', name))
    if (why !== undefined) unfit.set(name, why)
  }

  return unfit
}

/** The node to which agents take a VM while it runs; undefined if it goes to none. */
export function liveMigrationTarget(state: StateView, vm: VmRecord): string | undefined {
  const { meta, spec, status } = vm
  const { engine, targetNode } = status
  if (vm.diskMoves) return undefined

  const isOnAgent = targetNode !== '' && engine?.name === LIBVIRT
  if (!isOnAgent || !needsPlacement(spec) || meta.deletionRequestedAt !== undefined) {
    return undefined
  }

  const isLive = !whyNotLiveMigratable(state, vm) && !whyNotMigratableTo(state, vm, targetNode)
  return isLive ? targetNode : undefined
}
