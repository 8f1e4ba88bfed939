/** Builds the VM definition that an agent receives in its node's desired state. */

import { flatName, type RunPolicy, type VirtualMachine } from '@keelson/shared/model'
import type { ItemSpec, VmDiskSpec } from '@keelson/shared/node-items'
import { bridgeNamed } from '../../../placement/index.ts'
import { rescueDisks, type StateView, type VmRecord } from '../../../state/index.ts'
import { vmGenerationId } from '../../common/generation-id.ts'
import { ETHERNET_MTU, INTEGRATION_BRIDGE } from '../../networks/network/records.ts'
import { buildCloudInitSeed } from '../cloud-init/index.ts'
import { desiredFailover } from './failover-delay.ts'
import { desiredLayout, storageNameOfDisk } from './layout.ts'
import { needsPlacement } from './phase.ts'
import { awaitedBeforeStart } from './start-order.ts'
import { stopSecondsOf } from './stop-grace.ts'
import { diskLimitsOf } from './unsupported.ts'

/** The cloud-init seed disk for the guest's first boot. */
const SEED = { name: 'cloud-init', bus: 'Scsi', isReadOnly: true } as const

const RESTART_POLICIES: Readonly<Record<RunPolicy, ItemSpec<'machine'>['restarts']>> = {
  Always: 'Always',
  RerunOnFailure: 'OnFailure',
  Halted: 'Never',
  Manual: 'Never',
  Once: 'Never',
}

/** Whether the guest should run on its node now. */
export function shouldGuestRun({ diskMoves, meta, spec, status }: VmRecord): boolean {
  const isPoweredOn =
    needsPlacement(spec) && (spec.runPolicy !== 'Manual' || status.poweredOn === true)

  // A VM with a migration target stops here, and then starts on the target. It keeps running while
  // its local disks are still moving. For a live migration, `migrationOverrides` keeps it running.
  const staysOnNode = status.targetNode === '' || diskMoves !== undefined
  return isPoweredOn && staysOnNode && meta.deletionRequestedAt === undefined
}

/** The VM's desired state on a node, before `migrationOverrides` are applied. */
export function desiredVmSpec(state: StateView, vm: VmRecord, node: string): ItemSpec<'machine'> {
  const { meta, spec, status } = vm
  const { cpuModel, firmware, memoryBytes, tpm, vcpus } = spec.compute
  const { devices = [], hugepageSizeBytes = 0, numaNodes = [] } = status.reserved ?? {}
  const isNumaBound = spec.compute.numaPolicy !== 'Any' && numaNodes.length > 0

  const storageNames = new Map(
    status.disks.map((disk) => [disk.name, storageNameOfDisk(state, disk)]),
  )

  const files = buildCloudInitSeed(state, vm)
  const seed: VmDiskSpec = { ...SEED, volume: `cloud-init.${meta.uid}`, files }

  return {
    name: flatName(meta.name),
    isRunning: shouldGuestRun(vm),
    restarts: RESTART_POLICIES[spec.runPolicy],
    vcpus,
    memoryBytes,
    cpuModel,
    hugepageSizeBytes,
    firmware,
    cpuIds: pinnedCpus(vm),
    devices: devices.flatMap(({ pciAddress }) => pciAddress || []),
    disks: [
      ...[...rescueDisks(status), ...spec.disks].map((disk) => ({
        name: disk.name,
        volume: storageNames.get(disk.name) ?? '',
        bus: disk.bus,
        isReadOnly: disk.readOnly,
        sectorSizeBytes: disk.sectorSizeBytes === 4096 ? (4096 as const) : undefined,
        limits: diskLimitsOf(state, disk),
      })),
      ...(files ? [seed] : []),
    ],
    // In rescue mode, never fall back to the VM's own system: its cloud-init would see the instance
    // ID of the rescue seed, and run its first-boot setup again.
    bootsFirstDiskOnly: status.rescue && true,
    interfaces: desiredInterfaces(state, vm, node),
    stopSeconds: stopSecondsOf(vm),
    generation: meta.generation,
    starts: status.starts,
    priority: spec.priority || undefined,
    startsAfter: awaitedBeforeStart(vm),
    hasTpm: tpm || undefined,
    numaNodes: isNumaBound ? numaNodes.map(({ numaNode }) => numaNode) : undefined,
    hardwareVersion: vm.hardwareVersion,
    smbiosUuid: spec.smbiosUuid || undefined,
    generationId: vmGenerationId(state, vm),
    layout: desiredLayout(state, vm),
    isWindows: spec.compute.guestOs === 'Windows' || undefined,
    isHeadless: spec.compute.headless || undefined,
    failover: desiredFailover(state),
  }
}

/**
 * The VM's network interfaces as the node's agent configures them. An interface on a network that
 * Keelson manages has a port on the OVN integration bridge. Any other joins a bridge of the node.
 */
function desiredInterfaces(
  state: StateView,
  { meta, spec, status }: VmRecord,
  node: string,
): ItemSpec<'machine'>['interfaces'] {
  return status.interfaces.map((nic, index) => {
    const { macAddress, name: nicName, network, portKey } = nic
    const managedNetwork = portKey === undefined ? undefined : state.table('network').get(network)
    const bridge = managedNetwork ? INTEGRATION_BRIDGE : bridgeNamed(state, node, network)
    const mtuBytes = managedNetwork?.status.mtuBytes ?? ETHERNET_MTU
    const port = managedNetwork ? `${meta.uid}-${nicName}` : ''
    const model = spec.interfaces[index]?.model === 'E1000e' ? 'E1000e' : undefined
    return { name: nicName, macAddress, bridge, port, mtuBytes, model }
  })
}

/** Host CPUs to pin: first for the vCPUs (evenly per NUMA node if spread), then the emulator. */
function pinnedCpus({ spec: { compute }, status }: VirtualMachine): readonly number[] {
  const cpusByNumaNode = status.reserved?.numaNodes.map(({ cpuIds }) => cpuIds) ?? []
  if (compute.numaPolicy !== 'Spread') return cpusByNumaNode.flat()

  const vcpusPerNumaNode = compute.vcpus / cpusByNumaNode.length
  const guestCpus = cpusByNumaNode.flatMap((ids) => ids.slice(0, vcpusPerNumaNode))
  const emulatorCpus = cpusByNumaNode.flatMap((ids) => ids.slice(vcpusPerNumaNode))
  return guestCpus.concat(emulatorCpus)
}
