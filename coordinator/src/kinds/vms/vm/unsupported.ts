/**
 * Finds and refuses VM settings that the VM's engine (libvirt or KubeVirt) or node would ignore.
 */
import type {
  ComputeDemand,
  DiskLimits,
  VirtualMachine,
  VirtualMachineDisk,
} from '@keelson/shared/model'
import { engineOf, type StateView } from '../../../state/index.ts'
import { refusePrecondition } from '../../common/refuse.ts'
import { isAgentEngine, isRunByAgent, whyNotOnKubeVirt } from './agent-engine.ts'
import { LIBVIRT } from './libvirt.ts'

/** More vCPUs need a virtual IOMMU with interrupt remapping. */
const MAX_LIBVIRT_VCPUS = 255

/**
 * Raises FAILED_PRECONDITION if the VM has a setting that its engine or node would ignore. For an
 * update, pass the previous VM as `before`; problems that it already had are tolerated.
 */
export function refuseUnsupported(
  state: StateView,
  vm: VirtualMachine,
  before?: VirtualMachine,
): void {
  const existingProblems = before ? unsupportedSettings(state, before) : []
  const [problem, ...others] = unsupportedSettings(state, vm).filter(
    (setting) => !existingProblems.includes(setting),
  )
  if (problem) refusePrecondition(`VM "${vm.meta.name}" is refused: ${problem}`, ...others)
}

/** One message, with cause and remedy, for each VM setting that its engine or node ignores. */
export function unsupportedSettings(state: StateView, vm: VirtualMachine): readonly string[] {
  const { spec, status } = vm
  const problems = spec.interfaces
    .filter((nic) => nic.limitBitsPerSecond && !state.table('network').has(nic.network))
    .map(
      ({ name }) =>
        `interface ${name} is on a node bridge; a bandwidth limit needs a Keelson network`,
    )

  // The remaining checks depend on the engine. A VM without a node has no reservation to check yet.
  const engine = engineOf(state, vm)
  if (engine === 'KubeVirt') return problems.concat(kubeVirtProblems(state, vm))

  if (isRunByAgent(state, vm)) {
    return problems.concat(libvirtProblems(spec.compute), reservationProblems(vm))
  }

  // `isRunByAgent` asks about the VM's own node. For a VM without one, `isAgentEngine` tells
  // whether libvirt is the cluster's engine and any node's agent can run it.
  const willRunOnLibvirt = engine === LIBVIRT && status.node === '' && isAgentEngine(state)
  return willRunOnLibvirt ? problems.concat(libvirtProblems(spec.compute)) : problems
}

/** One message for each compute setting that the libvirt engine does not support. */
function libvirtProblems({
  architecture,
  confidentialMode,
  devices,
  vcpus,
}: ComputeDemand): readonly string[] {
  const problems = devices
    .filter(({ resource }) => resource !== '')
    .map(
      ({ resource }) =>
        `libvirt cannot attach the device resource ${resource}; request it by PCI ID`,
    )

  if (confidentialMode) {
    problems.push(
      `the libvirt engine does not encrypt memory with ${confidentialMode}; remove confidentialMode`,
    )
  }

  if (vcpus > MAX_LIBVIRT_VCPUS) {
    problems.push(`the libvirt engine supports at most ${MAX_LIBVIRT_VCPUS} vCPUs`)
  }

  if (architecture !== 'amd64') {
    problems.push(`the libvirt engine runs only amd64 guests, not ${architecture}`)
  }

  return problems
}

/** Messages for the pinned CPUs or PCI devices that the spec requests but the reservation lacks. */
function reservationProblems({
  spec: { compute },
  status: { node, reserved },
}: VirtualMachine): readonly string[] {
  if (!reserved) return []

  const missing: string[] = []
  if (compute.cpuPolicy === 'Dedicated' && reserved.numaNodes.length === 0) {
    missing.push('CPUs to pin')
  }

  // A device was requested by PCI ID, but has no address. `demandIndex` is its position in the
  // spec.
  const lacksPciDevice = reserved.devices.some(
    (device) => !device.pciAddress && compute.devices[device.demandIndex]?.pciId,
  )
  if (lacksPciDevice) missing.push('PCI device')

  return missing.map(
    (resource) =>
      `node ${node} has assigned the VM no ${resource}; stop and start the VM, or use another node`,
  )
}

/** One message for each setting of the VM that KubeVirt does not support. */
function kubeVirtProblems(state: StateView, { meta, spec }: VirtualMachine): readonly string[] {
  const { confidentialMode, cpuPolicy, devices, hugepageSizeBytes, numaPolicy } = spec.compute
  const problems = spec.disks
    .filter((disk) => diskLimitsOf(state, disk))
    .map(
      ({ name }) =>
        `KubeVirt cannot limit the I/O of disk ${name}; use a storage class without limits`,
    )

  if ((spec.startOrder?.order ?? 0) > 1) {
    problems.push('KubeVirt cannot wait for other VMs; use start order 1, or none')
  }

  // A VM that Kubernetes manages gets its remaining settings from KubeVirt's own objects.
  if (meta.kubernetes) return problems

  const libvirtOnly = whyNotOnKubeVirt(spec)
  if (libvirtOnly) problems.push(libvirtOnly)

  if (confidentialMode === 'SEV_SNP' || confidentialMode === 'TDX') {
    problems.push(`the KubeVirt engine does not encrypt memory with ${confidentialMode}`)
  }

  if (numaPolicy !== 'Any' && (cpuPolicy !== 'Dedicated' || hugepageSizeBytes === 0)) {
    problems.push('KubeVirt binds a VM to NUMA nodes only with --dedicated and --hugepages')
  }

  if (devices.some(({ pciId }) => pciId !== '')) {
    problems.push('KubeVirt cannot attach a device by PCI ID; request it by resource name')
  }

  return problems
}

/**
 * The I/O limits of a disk, from the storage class of its volume; undefined if it has none. For a
 * volume that has not been created yet, the class comes from the VM's spec.
 */
export function diskLimitsOf(
  state: StateView,
  { bus, source }: VirtualMachineDisk,
): DiskLimits | undefined {
  if (bus === 'Firmware') return undefined

  const volume =
    source.type === 'Volume'
      ? state.volumes.get(source.volume)
      : (state.volumes.get(source.newVolume.name) ?? source.newVolume)

  return state.classes.get(volume?.spec.storageClass ?? '')?.spec.vmDiskLimits
}
