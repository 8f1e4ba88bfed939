/**
 * Checks the cluster state for inconsistent VMs, such as references to missing nodes or volumes, or
 * two writers of one volume.
 */
import type {
  Violation,
  VirtualMachine,
  VirtualMachineDisk,
  VirtualMachinePhase,
} from '@keelson/shared/model'
import { interruptedPower, rescueDisks } from './boot-change.ts'
import type { StateView } from './cluster-state.ts'

type Report = (rule: Violation['rule'], subject: string, message: string) => void
type Rule = (state: StateView, report: Report) => void

function vmsReferToNodes(state: StateView, report: Report): void {
  for (const vm of state.virtualMachines.values()) {
    const { node, standbyNode, targetNode } = vm.status
    for (const name of [node, standbyNode, targetNode]) {
      if (name !== '' && !state.nodes.has(name)) {
        report('machine-node-exists', subject(vm), `node ${name} does not exist`)
      }
    }
  }
}

function disksReferToVolumes(state: StateView, report: Report): void {
  const writers = new Map<string, string>()
  for (const vm of state.virtualMachines.values()) {
    const { spec, status } = vm
    for (const { volume } of status.disks) {
      if (!state.volumes.has(volume)) {
        report('machine-volume-exists', subject(vm), `volume ${volume} does not exist`)
      }
    }

    const shown = status.disks.map((disk) => disk.volume).join(', ')
    const disks = [...spec.disks, ...rescueDisks(status)]
    const wanted = disks.map(volumeOf).join(', ')
    if (shown !== wanted) {
      report('machine-disks-shown', subject(vm), `has ${shown}, its spec ${wanted}`)
    }

    for (const disk of disks) {
      if (disk.readOnly) continue

      const other = writers.get(volumeOf(disk))
      if (other !== undefined) {
        report('volume-has-one-writer', `volume/${volumeOf(disk)}`, `${other}, ${subject(vm)}`)
      }

      writers.set(volumeOf(disk), subject(vm))
    }
  }
}

function volumeOf({ source }: VirtualMachineDisk): string {
  return source.type === 'Volume' ? source.volume : source.newVolume.name
}

/** The phases that an engine reports for a VM that is not running; undefined without an engine. */
const ENDED: readonly (VirtualMachinePhase | undefined)[] = [undefined, 'Stopped', 'Failed']

/** A VM has a reservation if and only if it is placed. */
function reservationsFollowPlaces(state: StateView, report: Report): void {
  for (const vm of state.virtualMachines.values()) {
    const { spec, status } = vm
    const { node, reserved, standbyNode, targetNode, targetReserved } = status
    if ((node !== '') !== (reserved !== undefined)) {
      report('machine-reserved-where-placed', subject(vm), `on "${node}"`)
    }

    if ((targetNode !== '') !== (targetReserved !== undefined)) {
      report('machine-reserved-where-placed', subject(vm), `on the way to "${targetNode}"`)
    }

    // The capacity stays in use while the engine is still stopping the VM.
    const isOver = ENDED.includes(status.engine?.phase)
    if (spec.runPolicy === 'Halted' && node !== '' && isOver && !interruptedPower(vm)) {
      report('machine-halted-has-no-place', subject(vm), `on ${node}`)
    }

    if (standbyNode !== '' && standbyNode === node) {
      report('machine-standby-elsewhere', subject(vm), `both on ${node}`)
    }

    if (standbyNode !== '' && node === '') {
      report('machine-standby-elsewhere', subject(vm), `on ${standbyNode}, it has no place`)
    }
  }
}

/** A VM is migrating exactly as long as its migration operation runs. */
function migrationsAreOperations(state: StateView, report: Report): void {
  for (const vm of state.virtualMachines.values()) {
    const { node, targetNode } = vm.status
    const operation = state.runningOperation('VirtualMachineMove', subject(vm))
    if ((targetNode !== '') !== (operation !== undefined)) {
      report('migration-has-operation', subject(vm), `on its way to "${targetNode}"`)
    }

    if (targetNode !== '' && targetNode === node) {
      report('migration-leads-elsewhere', subject(vm), `from ${node} to ${targetNode}`)
    }
  }
}

/** Only its restore releases the reservation of a restored VM. */
function pendingStartsHaveRestores(state: StateView, report: Report): void {
  for (const vm of state.table('virtualMachine').values()) {
    if (vm.pendingStart && !state.table('dataBackupRestore').has(vm.pendingStart.operation)) {
      report('machine-reserved-where-placed', subject(vm), 'its restore has ended')
    }
  }
}

function vmsAreNamed(state: StateView, report: Report): void {
  for (const [id, { meta }] of state.virtualMachines.entries()) {
    if (meta.name !== id) report('name-is-key', `vm/${id}`, `named ${meta.name}`)
  }
}

/** The rules about VMs. */
export const VM_INVARIANTS: readonly Rule[] = [
  vmsReferToNodes,
  disksReferToVolumes,
  reservationsFollowPlaces,
  migrationsAreOperations,
  pendingStartsHaveRestores,
  vmsAreNamed,
]

function subject({ meta }: VirtualMachine): string {
  return `vm/${meta.name}`
}
