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
import { failoverDelayMs } from './failover-delay.ts'
import {
  hasStaleQuorumCondition,
  NO_QUORUM,
  showsNoQuorum,
  volumesWithoutQuorum,
  whyWaitsForQuorum,
} from './lost-quorum.ts'
import { whyNotLiveMigratable } from './migratability.ts'
import { whyNoQuorumFailover } from './quorum-failover.ts'

type Found = Omit<Condition, 'lastTransitionAt'>

/** Conditions that only VMs with an engine have. */
export const ENGINE_CONDITION_TYPES: readonly string[] = ['Ready', 'LiveMigratable']

/** What an engine's report says about a VM in that phase; nothing where there is none. */
export function engineConditions(
  state: StateView,
  vm: VirtualMachine,
  phase: VirtualMachinePhase,
): readonly Found[] {
  const { engine, node } = vm.status
  if (!engine) return []

  const why = node === '' ? undefined : whyNotLiveMigratable(state, vm)
  const migratable: Found = {
    type: 'LiveMigratable',
    status: why ? 'False' : 'True',
    reason: why?.reason ?? 'Migratable',
    message: why?.message ?? '',
  }

  const ready =
    phase === 'Unknown'
      ? unknown(state, vm)
      : (noQuorum(state, vm) ??
        unusableDisk(state, vm, phase) ??
        readyCondition(engine, node, phase))

  return [ready, ...(node === '' ? [] : [migratable])]
}

const READY: ReadonlySet<VirtualMachinePhase> = new Set(['Running', 'Migrating'])
/** Engines report a paused guest as Running or Migrating, with such a message. */
const PAUSED = /(^|: )paused /

/** Explains what a VM on an unreachable node is waiting for. */
function unknown(state: StateView, vm: VirtualMachine): Found {
  const { node } = vm.status
  const isOpen = currentOffConfirmation(state.nodes.get(node)) === undefined
  const why = isOpen ? whyNoQuorumFailover(state, vm) : undefined
  const waits = why
    ? ` and may still run it: ${why}; if it is off: keelson node confirm-off ${node}`
    : ` and has lost quorum: the VM can fail over after ${failoverDelayMs(state, vm) / 1_000} s`

  const message = `${node} is offline${isOpen ? waits : ''}`
  return { type: 'Ready', status: 'Unknown', reason: 'NodeOffline', message }
}

/** The engine reports a guest as Running even while all its writes hang. */
function noQuorum(state: StateView, vm: VirtualMachine): Found | undefined {
  const [volume] = volumesWithoutQuorum(state, vm)
  if (!volume) return undefined

  const obstacle = whyWaitsForQuorum(state, vm)
  const outlook = obstacle
    ? `it waits, because ${obstacle}`
    : `it restarts on another node after ${failoverDelayMs(state, vm) / 1_000} s, if its placement rules and capacity allow`

  const message = `the VM cannot write: volume ${volume.meta.name} has no quorum or no reachable data on ${vm.status.node}; ${outlook}`
  return { type: 'Ready', status: 'False', reason: NO_QUORUM, message }
}

const DISK_UNAVAILABLE = 'DiskUnavailable'

/** Only the VM's own node knows: a peer whose agent is down may still serve the data. */
function unusableDisk(
  state: StateView,
  { foundGuest, status }: VmRecord,
  phase: VirtualMachinePhase,
): Found | undefined {
  if (!status.engine || !READY.has(phase)) return undefined

  for (const { volume } of status.disks) {
    const own = state.volumes.get(volume)?.status.replicas.find(({ node }) => node === status.node)
    const obstacle = own && whyCannotWrite(own)
    if (obstacle === undefined) continue

    const problem = `volume ${volume} is unavailable: ${obstacle}`
    if (!foundGuest) {
      return { type: 'Ready', status: 'False', reason: DISK_UNAVAILABLE, message: problem }
    }

    // No node reports on disks that the guest got after the backup.
    const message = `its guest may use disks that the restored cluster state lacks, and could not start again: ${problem}`
    return { type: 'Ready', status: 'Unknown', reason: DISK_UNAVAILABLE, message }
  }

  return undefined
}

/** Whether a disk has stopped or resumed working since the VM's conditions were derived. */
export function hasStaleDiskCondition(state: StateView, name: string): boolean {
  if (hasStaleQuorumCondition(state, name)) return true

  const vm = state.virtualMachines.get(name)
  if (!vm || showsNoQuorum(vm)) return false

  const isShown = vm.status.conditions.some(({ reason }) => reason === DISK_UNAVAILABLE)
  return isShown !== (unusableDisk(state, vm, vm.status.phase) !== undefined)
}

function readyCondition(engine: EngineReport, node: string, phase: VirtualMachinePhase): Found {
  const type = 'Ready'
  if (READY.has(phase) && PAUSED.test(engine.message)) {
    return { type, status: 'False', reason: 'Paused', message: engine.message }
  }

  const isElsewhere = engine.node !== '' && engine.node !== node && engine.phase === 'Running'
  const elsewhere = isElsewhere ? `${engine.name} reports the VM on ${engine.node}` : ''
  const status = READY.has(phase) ? 'True' : 'False'
  return { type, status, reason: phase, message: engine.message || elsewhere }
}
