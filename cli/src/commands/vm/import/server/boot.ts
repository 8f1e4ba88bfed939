/** Finds what keeps a VM from booting after its import, and what may do so. Pure. */
import {
  type BootCheck,
  driverAdvice,
  firmwareChangeRisks,
  NO_AHCI,
  NO_BOOT_ENTRIES,
} from '../boot-check.ts'
import type { ImportFlags } from '../spec.ts'
import type { ImportedFirmware } from './firmware.ts'
import { busOf, chooseDisks, controllerChange, isWindows } from './hardware.ts'
import type { SourceDisk, SourceVm } from './source.ts'

type Firmware = Pick<ImportedFirmware, 'kind' | 'losesBootEntries'>

/** Checks the boot device, its driver and the firmware. */
export function checkBoot(vm: SourceVm, flags: ImportFlags, firmware: Firmware): BootCheck {
  const copied = chooseDisks(vm, flags)
  // A CD before it is usually an installer, which falls through to this disk.
  const system = copied.find(({ isCd }) => !isCd)
  const checks = [
    checkBootDevice(vm, flags, copied),
    checkDriver(vm, flags, system),
    checkFirmware(vm, flags, firmware, system),
  ]

  return {
    cannotBoot: checks.flatMap(({ cannotBoot = [] }) => cannotBoot),
    bootRisks: [...checks.flatMap(({ bootRisks = [] }) => bootRisks), ...vm.bootRisks],
  }
}

function checkBootDevice(
  vm: SourceVm,
  flags: ImportFlags,
  copied: readonly SourceDisk[],
): Partial<BootCheck> {
  const hardDisks = vm.disks.filter(({ isCd }) => !isCd)
  const skipped = hardDisks.filter((disk) => !copied.includes(disk))
  const bootRisks = skipped.map(
    ({ name }) => `${name} is skipped; a guest that mounts it may wait for it at boot`,
  )
  if (copied[0] && copied[0].name === flags.bootDisk) return { bootRisks }

  const firstOrder = Math.min(...hardDisks.map(({ bootOrder }) => bootOrder))
  const earlier = vm.otherBootDevices.filter(({ bootOrder }) => bootOrder < firstOrder)

  // A network boot that gets no answer continues with the next device.
  const hasFallback = copied.some(({ bootOrder }) => Number.isFinite(bootOrder))
  const system = hardDisks.find(({ bootOrder }) => bootOrder === firstOrder)
  const missing =
    earlier.find(({ isNetwork }) => !isNetwork || !hasFallback)?.description ??
    skipped.find((disk) => disk === system)?.name

  if (missing) {
    const remedy =
      copied.length > 0
        ? 'if another disk is bootable, name it with --boot-disk'
        : 'put its system on a virtual disk, and import that'

    return { cannotBoot: [`it boots from ${missing}, which is not imported; ${remedy}`] }
  }

  if (copied.length === 0) {
    return { cannotBoot: ['it has no disk or CD to boot from; put its system on a virtual disk'] }
  }

  if (earlier.length > 0) {
    bootRisks.push(`it tries a network boot first; the new VM boots from ${copied[0]!.name}`)
  }

  return { bootRisks }
}

function checkDriver(
  vm: SourceVm,
  flags: ImportFlags,
  system: SourceDisk | undefined,
): Partial<BootCheck> {
  const change = system && controllerChange(vm, system, flags)
  if (!system || !change) return {}

  const bus = busOf(vm, system, flags)
  // A user who names the bus knows which drivers the guest has.
  if (isWindows(vm, flags) && bus !== flags.diskBus) {
    if (bus !== 'sata') {
      const remedy = 'install the virtio-scsi driver on the source, and pass --disk-bus scsi'
      return {
        cannotBoot: [`${system.name} cannot be a SATA disk, which Windows needs; ${remedy}`],
      }
    }

    if (vm.lacksAhci) return { cannotBoot: [NO_AHCI] }
  }

  return {
    bootRisks: [`${system.name} leaves ${change}; ${driverAdvice(bus, isWindows(vm, flags))}`],
  }
}

function checkFirmware(
  vm: SourceVm,
  flags: ImportFlags,
  { kind, losesBootEntries }: Firmware,
  system: SourceDisk | undefined,
): Partial<BootCheck> {
  const bootRisks = firmwareChangeRisks(vm.firmware, flags.firmware ?? vm.firmware)
  if (losesBootEntries) bootRisks.push(NO_BOOT_ENTRIES)

  if (vm.hasTpm) {
    bootRisks.push('a disk that the TPM unlocks, as with BitLocker, may ask for its recovery key')
  }

  if (kind !== 'bios' || !system || system.sectorSizeBytes === 512) return { bootRisks }

  const cause = `${system.name} has ${system.sectorSizeBytes}-byte sectors, which the BIOS cannot read`
  return { bootRisks, cannotBoot: [`${cause}; if it has an EFI partition, pass --firmware uefi`] }
}
