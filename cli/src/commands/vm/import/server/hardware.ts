/** Builds the spec of the new VM from a source VM, and lists how its virtual hardware differs. */
import {
  type CloudInit,
  RunPolicy,
  type VirtualMachineInterface,
  VirtualMachineSpec,
} from '@keelson/shared/api'
import { usageError } from '../../../../errors/index.ts'
import { GUEST_SYSTEMS, parseBus } from '../../../workload-flags/index.ts'
import { FIRMWARE, type ImportFlags, volumeSpec, wholeMib } from '../spec.ts'
import type { FirmwareKind, SourceDisk, SourceVm } from './source.ts'

/** The API takes 8 KiB, and a character has up to three bytes. */
const MAX_NOTES_LENGTH = 2_700

/** What was found out about a VM beyond its configuration. */
export interface ResolvedHardware {
  readonly firmware: FirmwareKind
  readonly disks: readonly (SourceDisk & { readonly sizeBytes: number })[]
  readonly interfaces: VirtualMachineInterface[]
  readonly cloudInit: CloudInit | undefined
}

/** The disks to copy. A Keelson VM boots in the order of its disks, so boot devices come first. */
export function chooseDisks({ disks }: SourceVm, flags: ImportFlags): SourceDisk[] {
  const names = disks.map(({ name }) => name)
  const unknown = [flags.bootDisk ?? [], flags.skipDisk].flat().find((one) => !names.includes(one))
  if (unknown) throw usageError(`the VM has no disk "${unknown}"`, `it has ${names.join(', ')}`)

  const rank = ({ bootOrder, isCd, name }: SourceDisk): number =>
    name === flags.bootDisk ? -1 : Math.min(bootOrder, 2 ** 32 + Number(isCd))

  return disks
    .filter(({ isCd, name }) => !flags.skipDisk.includes(name) && !(isCd && flags.skipCds))
    .sort((a, b) => rank(a) - rank(b))
}

/** The bus for which the guest most likely has a driver. */
export function busOf(vm: SourceVm, disk: SourceDisk, flags: ImportFlags): string {
  if (disk.isCd) return 'sata'

  // SATA has only 512-byte sectors, and the guest sees a read-only SATA disk as a CD.
  const fitsSata = disk.sectorSizeBytes === 512 && !disk.isReadOnly
  if (flags.diskBus && (flags.diskBus !== 'sata' || fitsSata)) return flags.diskBus
  if (disk.bus === 'virtio') return 'virtio'

  // Linux comes with virtio-scsi, while some of its cloud kernels lack AHCI.
  const hasVirtioScsi = !disk.controller || (vm.isLinux && !isWindows(vm, flags))
  return (disk.bus === 'scsi' && hasVirtioScsi) || !fitsSata ? 'scsi' : 'sata'
}

/** Says how a disk's controller changes; undefined if the guest can use the same driver. */
export function controllerChange(
  vm: SourceVm,
  disk: SourceDisk,
  flags: ImportFlags,
): string | undefined {
  const bus = busOf(vm, disk, flags)
  if (bus === disk.bus && !disk.controller) return undefined

  const old = disk.controller ? `${disk.controller} controller` : `${disk.bus} bus`
  return `the ${old}; it becomes ${bus === 'scsi' ? 'virtio-scsi' : bus}`
}

/** `--guest-os` overrides what the server knows. */
export function isWindows(vm: SourceVm, { guestOs }: ImportFlags): boolean {
  return guestOs ? guestOs === 'windows' : vm.isWindows
}

/** A stopped VM with blank volumes. */
export function serverVmSpec(
  vm: SourceVm,
  flags: ImportFlags,
  { cloudInit, disks, firmware, interfaces }: ResolvedHardware,
): VirtualMachineSpec {
  const vcpus = flags.cpu ?? vm.vcpus
  const memoryBytes = Number(flags.memory ?? vm.memoryBytes)
  if (![vcpus, memoryBytes].every((value) => Number.isSafeInteger(value) && value > 0)) {
    throw usageError('the VM has no usable CPU count or memory size', 'specify --cpu and --memory')
  }

  return VirtualMachineSpec.fromPartial({
    runPolicy: RunPolicy.RUN_POLICY_HALTED,
    compute: {
      vcpus,
      memoryBytes: BigInt(wholeMib(memoryBytes)),
      firmware: FIRMWARE[firmware],
      tpm: vm.hasTpm,
      guestOs: isWindows(vm, flags) ? GUEST_SYSTEMS.windows : undefined,
    },
    rules: { nodes: [...flags.node] },
    disks: disks.map((disk) => ({
      name: disk.name,
      bus: parseBus(busOf(vm, disk, flags)),
      sectorSizeBytes: disk.sectorSizeBytes === 512 ? undefined : disk.sectorSizeBytes,
      readOnly: disk.isReadOnly,
      source: {
        $case: 'newVolume' as const,
        value: { spec: volumeSpec(flags, { sizeBytes: disk.sizeBytes }) },
      },
    })),
    interfaces,
    cloudInit,
    description:
      vm.notes?.replace(/(?![\t\r\n])\p{Cc}/gu, '').slice(0, MAX_NOTES_LENGTH) || undefined,
    smbiosUuid: flags.newUuid ? undefined : vm.uuid || undefined,
  })
}

/** The differences that do not depend on the kind of server. */
export function hardwareOmissions(vm: SourceVm, flags: ImportFlags): string[] {
  const chosen = chooseDisks(vm, flags)
  const lines = vm.disks.flatMap((disk) => {
    if (!chosen.includes(disk)) return `${disk.name}: skipped`

    const change = controllerChange(vm, disk, flags)
    return change ? `${disk.name}: ${change}` : []
  })

  const hardDisks = chosen.filter(({ isCd }) => !isCd)
  for (const [bus, disks] of Map.groupBy(hardDisks, (disk) => busOf(vm, disk, flags))) {
    const before = vm.disks.filter((disk) => disks.includes(disk))
    if (disks.some((disk, index) => disk !== before[index])) {
      lines.push(`the order of the ${bus} disks; ${disks[0]!.name} boots, so it comes first`)
    }
  }

  if (vm.hasLocalClock !== isWindows(vm, flags)) {
    lines.push(`the hardware clock's time zone; it becomes ${vm.hasLocalClock ? 'UTC' : 'local'}`)
  }

  if (!vm.isQ35) lines.push('the i440FX chipset; the VM gets Q35')

  if (vm.interfaces.length > 0) {
    lines.push(
      isWindows(vm, flags)
        ? 'PCI addresses, so Windows finds new adapters and uses DHCP; enter static addresses again'
        : 'PCI addresses, and so interface names such as ens18; match by MAC address',
    )
  }

  const smbios = flags.newUuid || !vm.uuid ? 'UUID and strings' : 'strings'
  lines.push(`the SMBIOS ${smbios}, and the disk names in /dev/disk/by-id`)
  return lines
}
