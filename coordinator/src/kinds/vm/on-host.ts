/**
 * Machines that agents run, with libvirt. KubeVirt runs the others: never both, for
 * two guests would write to one disk. So whoever has a machine first keeps it.
 */
import {
  type EngineReport,
  flatName,
  type Node,
  type ObservedItem,
  type RunPolicy,
  type VirtualMachine,
  type VirtualMachineSpec,
} from '@keelson/shared/model'
import { bridgeNamed } from '../../placement/index.ts'
import { engineOf, needsLibvirt, type StateView, vmEngineStatus } from '../../state/index.ts'
import { seedOf } from '../cloud-init/index.ts'
import type { HostItem } from '../common/host-item.ts'
import { forbid } from '../common/refuse.ts'
import { type Sort, type Told, toldWith } from '../common/sort.ts'
import { ETHERNET_BYTES, OWN_BRIDGE } from '../network/records.ts'
import { detachFrom, isReplicated } from '../volume/attach.ts'
import { LIBVIRT } from './libvirt.ts'
import { wantsPlace } from './phase.ts'
import { recordReport } from './report.ts'

/** What agents call it when they can run machines. */
const CAPABILITY = 'machine'
/** How long a guest may take to shut down before it is switched off. */
const STOP_SECONDS = 120

/** The disk with what the guest is told at its first boot. */
const SEED = { name: 'cloud-init', bus: 'Scsi', isReadOnly: true }

const RESTARTS: Readonly<Record<RunPolicy, string>> = {
  Always: 'Always',
  RerunOnFailure: 'OnFailure',
  Halted: 'Never',
  Manual: 'Never',
  Once: 'Never',
}

/** Machines as things that a host carries. */
export const machineSort: Sort = {
  hostsOf(state, name) {
    const machine = state.virtualMachines.get(name)
    if (!machine || machine.meta.deletionRequestedAt !== undefined) return []
    const { node } = machine.status
    return node !== '' && isRunByAgent(state, machine) ? [node] : []
  },
  toldOf: toldOfMachine,
  partingOf(state, name) {
    const meta = state.virtualMachines.get(name)?.meta
    return !meta || meta.deletionRequestedAt !== undefined ? { isDeleted: true } : {}
  },
  given(draft, { name, node }) {
    const machine = draft.get('virtualMachine', name)
    if (!machine || machine.status.engine) return
    // From now on the host may have it: it has to be asked before the machine goes.
    const phase = isToRun(machine) ? 'Starting' : 'Stopped'
    recordReport(draft, name, { name: LIBVIRT, phase, node, message: '', addresses: [] })
  },
  seen(draft, { name, node }, item) {
    const machine = draft.get('virtualMachine', name)
    // A host that comes back may still tell of one that runs elsewhere by now.
    if (machine?.status.node === node) recordReport(draft, name, reportOf(item, node))
  },
  gone(draft, { name, node }) {
    const machine = draft.get('virtualMachine', name)
    for (const { volume } of machine?.status.disks ?? []) detachFrom(draft, volume, node)
    if (!machine || (machine.status.node !== node && machine.status.node !== '')) return
    recordReport(draft, name, undefined)
  },
}

/** FAILED_PRECONDITION for what the engine that would run a new machine does not do. */
export function checkEngine(state: StateView, spec: VirtualMachineSpec): void {
  if (needsLibvirt(spec) && vmEngineStatus(state).engine !== LIBVIRT)
    forbid(
      'KubeVirt runs the new VMs of this cluster, and takes cloud-init and firmware settings only from a VMInstance',
      'create a VMInstance, or run: keelson cluster vm-engine set libvirt',
    )
}

/** Whether agents run the machines that are made from now on. */
export function isAgentEngine(state: StateView): boolean {
  const canRun = ({ status }: Node) => status.capabilities.includes(CAPABILITY)
  return vmEngineStatus(state).engine === LIBVIRT && [...state.nodes.values()].some(canRun)
}

function isRunByAgent(state: StateView, vm: VirtualMachine): boolean {
  const { engine, node } = vm.status
  const { capabilities = [] } = state.nodes.get(node)?.status ?? {}
  return (
    engineOf(state, vm) === LIBVIRT && (engine !== undefined || capabilities.includes(CAPABILITY))
  )
}

function isToRun({ meta, spec, status }: VirtualMachine): boolean {
  const isWanted = wantsPlace(spec) && (spec.runPolicy !== 'Manual' || status.poweredOn === true)
  // One that is on its way stops here before it starts there.
  return isWanted && status.targetNode === '' && meta.deletionRequestedAt === undefined
}

function toldOfMachine(state: StateView, name: string, node: string): Told | undefined {
  const machine = state.virtualMachines.get(name)
  if (!machine) return undefined
  const { meta, spec, status } = machine
  const { cpuModel, firmware, memoryBytes, tpm, vcpus } = spec.compute
  const { devices = [], hugepageSizeBytes = 0, numaNodes = [] } = status.reserved ?? {}
  const volumes = new Map(status.disks.map((disk) => [disk.name, flatName(disk.volume)]))
  const files = seedOf(state, machine)
  const wanted = {
    name: flatName(name),
    isRunning: isToRun(machine),
    restarts: RESTARTS[spec.runPolicy],
    vcpus,
    memoryBytes,
    cpuModel,
    hugepageSizeBytes,
    ...(firmware && { firmware }),
    cpuIds: numaNodes.flatMap(({ cpuIds }) => cpuIds),
    devices: devices.flatMap(({ pciAddress }) => pciAddress || []),
    disks: [
      ...spec.disks.map((disk) => ({
        name: disk.name,
        volume: volumes.get(disk.name),
        bus: disk.bus,
        isReadOnly: disk.readOnly,
      })),
      ...(files ? [{ ...SEED, volume: `cloud-init.${meta.uid}`, files }] : []),
    ],
    interfaces: status.interfaces.map((one) => {
      const { macAddress, name: nic, network, portKey } = one
      const own = portKey === undefined ? undefined : state.table('network').get(network)
      const bridge = own ? OWN_BRIDGE : bridgeNamed(state, node, network)
      const mtuBytes = own?.status.mtuBytes ?? ETHERNET_BYTES
      return { name: nic, macAddress, bridge, port: own ? `${meta.uid}-${nic}` : '', mtuBytes }
    }),
    stopSeconds: STOP_SECONDS,
    generation: meta.generation,
    ...(status.starts !== undefined && { starts: status.starts }),
    ...(spec.priority !== 0 && { priority: spec.priority }),
    ...(tpm && { hasTpm: true }),
  }
  return toldWith(meta.uid, [{ kind: 'machine', uid: meta.uid, intent: 'Present', spec: wanted }])
}

/** What an agent says of a machine beside how it fares. */
interface Seen {
  readonly state?: 'Starting' | 'Running' | 'Stopping' | 'Stopped' | 'Failed'
  readonly startedAt?: number
  readonly generation?: number
  readonly addresses?: EngineReport['addresses']
}

function reportOf({ message, phase: fate, status }: ObservedItem, node: string): EngineReport {
  const { addresses = [], generation, startedAt, state } = status as Seen
  const phase = state ?? (fate === 'Failed' ? 'Failed' : 'Starting')
  const where = phase === 'Stopped' || phase === 'Failed' ? '' : node
  const since = startedAt === undefined ? {} : { startedAt }
  const done = Number.isSafeInteger(generation) && { observedGeneration: generation! }
  return { name: LIBVIRT, phase, node: where, message, addresses, ...since, ...done }
}

/** Volumes that a host has to be given before a machine can run there. */
export function volumesToAttach(
  state: StateView,
  { isLeaving, kind, name, node }: HostItem,
): readonly string[] {
  const machine = kind === 'machine' && !isLeaving ? state.virtualMachines.get(name) : undefined
  if (!machine || machine.status.node !== node || !isToRun(machine)) return []
  return machine.status.disks.flatMap(({ volume }) => {
    const record = state.volumes.get(volume)
    if (!record || !isReplicated(record)) return []
    return record.status.attachments?.some((one) => one.node === node) ? [] : volume
  })
}
