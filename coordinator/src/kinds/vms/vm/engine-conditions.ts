/** Derives a VM's conditions from the status that its engine (libvirt or KubeVirt) reports. */

import type {
  Condition,
  EngineReport,
  VirtualMachine,
  VirtualMachinePhase,
} from '@keelson/shared/model'
import type { StateView, VmRecord } from '../../../state/index.ts'
import { currentOffConfirmation } from '../../common/lookup.ts'
import { whyCannotWrite } from '../../common/volume-outage.ts'
import { replicasWithAllWrites } from '../../storage/replica/current-replicas.ts'
import { whyNoneCurrent } from '../../storage/replica/proof.ts'
import { findReplica } from '../../storage/replica/status.ts'
import { whyNotWritable } from '../../storage/replica/write-waits.ts'
import { failoverDelayMs } from './failover-delay.ts'
import { NO_QUORUM, volumesWithoutQuorum, whyWaitsForQuorum } from './lost-quorum.ts'
import { whyNotLiveMigratable } from './migratability.ts'
import { asStoppingOnOfflineNode, awaitsStop, whyTiedToNode } from './pending-stop.ts'
import { whyNoQuorumFailover } from './quorum-failover.ts'

type DerivedCondition = Omit<Condition, 'lastTransitionAt'>

/** Conditions that only VMs with an engine have. */
export const ENGINE_CONDITION_TYPES: readonly string[] = ['Ready', 'LiveMigratable']

/** The VM's Ready and LiveMigratable conditions; empty if no engine has reported the VM. */
export function engineConditions(
  state: StateView,
  vm: VirtualMachine,
  phase: VirtualMachinePhase,
): readonly DerivedCondition[] {
  const { engine, node } = vm.status
  if (!engine) return []

  const isPlaced = node !== ''
  const obstacle = isPlaced ? whyNotLiveMigratable(state, vm) : undefined
  const migratable: DerivedCondition = {
    type: 'LiveMigratable',
    status: obstacle ? 'False' : 'True',
    reason: obstacle?.reason ?? 'Migratable',
    message: obstacle?.message ?? '',
  }

  // An offline node or a storage problem takes precedence over what the engine reports.
  const onOfflineNode = phase === 'Stopped' ? undefined : asStoppingOnOfflineNode(state, vm)
  const ready =
    phase === 'Unknown' || onOfflineNode
      ? nodeOfflineCondition(state, onOfflineNode ?? vm)
      : (noQuorumCondition(state, vm) ??
        diskUnavailableCondition(state, vm, phase) ??
        withVolumeRemedy(state, vm, readyCondition(engine, node, phase)))

  return isPlaced ? [ready, migratable] : [ready]
}

/** A guest that is paused in a handover waits for the other node that has its volumes. */
function withVolumeRemedy(
  state: StateView,
  { status }: VirtualMachine,
  ready: DerivedCondition,
): DerivedCondition {
  if (ready.reason !== 'Paused') return ready

  const volumes = status.disks.flatMap(({ volume }) => state.volumes.get(volume) ?? [])
  const obstacle = volumes.map((volume) => whyNotWritable(state, volume)).find(Boolean)
  return obstacle ? { ...ready, message: `${ready.message}; ${obstacle.remedy}` } : ready
}

const READY_PHASES: ReadonlySet<VirtualMachinePhase> = new Set(['Running', 'Migrating'])
/** Engines report a paused guest as Running or Migrating, with such a message. */
const PAUSED_MESSAGE = /(^|: )paused /

/**
 * The Ready condition of a VM whose node is offline. Unless the node is confirmed to be powered
 * off, the message says when the VM can fail over or finish stopping, or why it cannot.
 */
function nodeOfflineCondition(state: StateView, vm: VirtualMachine): DerivedCondition {
  const { node } = vm.status
  const isConfirmedOff = currentOffConfirmation(state.nodes.get(node)) !== undefined
  const outlook = isConfirmedOff ? dataOutlook(state, vm) : failoverOutlook(state, vm)
  const message = `${node} is offline${outlook}`
  return { type: 'Ready', status: 'Unknown', reason: 'NodeOffline', message }
}

/** Continues the message "NODE is offline" if only that node has the newest data of a disk. */
function dataOutlook(state: StateView, { status }: VirtualMachine): string {
  const { node } = status
  const volume = status.disks
    .flatMap((disk) => state.volumes.get(disk.volume) ?? [])
    .find((one) => findReplica(one, node) && replicasWithAllWrites(state, one).length === 0)
  if (!volume) return ''

  const remedy = whyNoneCurrent(state, volume)?.remedy ?? `bring ${node} back`
  return `, and no other node is known to have every write to volume ${volume.meta.name}; ${remedy}`
}

/** Continues the message "NODE is offline" with what the VM waits for. */
function failoverOutlook(state: StateView, vm: VirtualMachine): string {
  const { node } = vm.status
  const obstacle = whyNoQuorumFailover(state, vm)
  if (obstacle) {
    return ` and may still run it: ${obstacle}; if it is off: keelson node confirm-off ${node}`
  }

  const delay = `${failoverDelayMs(state, vm) / 1_000} s`
  if (awaitsStop(vm)) return ` and has lost quorum: the VM counts as stopped after ${delay}`

  // Quorum covers only the disks that the VM writes to, and no rescue disk.
  const missingData = dataOutlook(state, vm)
  if (missingData) return missingData

  const tie = whyTiedToNode(vm)
  return tie
    ? ` and has lost quorum: the VM waits for it, because ${tie}`
    : ` and has lost quorum: the VM can fail over after ${delay}, if a node has room for it`
}

/**
 * A Ready=False condition if one of the VM's volumes has no DRBD quorum on its node; otherwise
 * undefined. The engine's report cannot show this: it says Running even while all writes hang.
 */
function noQuorumCondition(state: StateView, vm: VirtualMachine): DerivedCondition | undefined {
  const [volume] = volumesWithoutQuorum(state, vm)
  if (!volume) return undefined

  const obstacle = whyWaitsForQuorum(state, vm)
  const remedy = whyNotWritable(state, volume)?.remedy ?? `reconnect ${vm.status.node} to its peers`
  const outlook = obstacle
    ? `it waits, because ${obstacle}`
    : `it restarts on another node after ${failoverDelayMs(state, vm) / 1_000} s, if its placement rules and capacity allow; otherwise, ${remedy}`

  const message = `the VM cannot write: volume ${volume.meta.name} has no quorum or no reachable data on ${vm.status.node}; ${outlook}`
  return { type: 'Ready', status: 'False', reason: NO_QUORUM, message }
}

const DISK_UNAVAILABLE = 'DiskUnavailable'

/**
 * The Ready condition of a running VM that cannot write to one of its volumes; undefined if there
 * is no such volume. Only the replica on the VM's own node is consulted, because a peer that looks
 * offline may merely have lost its agent, and still serve data.
 */
function diskUnavailableCondition(
  state: StateView,
  { status }: VmRecord,
  phase: VirtualMachinePhase,
): DerivedCondition | undefined {
  if (!status.engine || !READY_PHASES.has(phase)) return undefined

  for (const { volume: name } of status.disks) {
    const volume = state.volumes.get(name)
    const localReplica = volume && findReplica(volume, status.node)
    const obstacle = localReplica && whyCannotWrite(localReplica)
    if (!volume || obstacle === undefined) continue

    const wait = whyNotWritable(state, volume)
    const cause = wait ? `; ${wait.problem}; ${wait.remedy}` : ''
    const message = `volume ${name} is unavailable: ${obstacle}${cause}`
    return { type: 'Ready', status: 'False', reason: DISK_UNAVAILABLE, message }
  }

  return undefined
}

/** Whether a disk's outage, or its cause, has changed since the VM's conditions were derived. */
export function hasStaleDiskCondition(state: StateView, name: string): boolean {
  const vm = state.virtualMachines.get(name)
  if (!vm) return false

  const due = noQuorumCondition(state, vm) ?? diskUnavailableCondition(state, vm, vm.status.phase)
  const shown = vm.status.conditions.find(
    ({ reason }) => reason === NO_QUORUM || reason === DISK_UNAVAILABLE,
  )

  return shown?.message !== due?.message
}

/**
 * The Ready condition according to the engine's report: True if the guest is running or migrating,
 * and is not paused. `node` is the node to which the VM is assigned.
 */
function readyCondition(
  engine: EngineReport,
  node: string,
  phase: VirtualMachinePhase,
): DerivedCondition {
  const type = 'Ready'
  if (READY_PHASES.has(phase) && PAUSED_MESSAGE.test(engine.message)) {
    return { type, status: 'False', reason: 'Paused', message: engine.message }
  }

  const isElsewhere = engine.node !== '' && engine.node !== node && engine.phase === 'Running'
  const locationMessage = isElsewhere ? `${engine.name} reports the VM on ${engine.node}` : ''

  const status = READY_PHASES.has(phase) ? 'True' : 'False'
  return { type, status, reason: phase, message: engine.message || locationMessage }
}
