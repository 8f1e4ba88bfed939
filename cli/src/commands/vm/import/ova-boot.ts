/** Finds what keeps the VM of an OVA from booting, and what may do so. Pure. */
import {
  type BootCheck,
  driverAdvice,
  firmwareChangeRisks,
  NO_AHCI,
  NO_BOOT_ENTRIES,
} from './boot-check.ts'
import type { Ova } from './ova.ts'
import { guestOf, type ImportFlags } from './spec.ts'

/** Checks the boot device, its driver and the firmware. */
export function checkOvaBoot(ova: Ova, flags: ImportFlags): BootCheck {
  const cannotBoot: string[] = []
  const bootRisks = firmwareChangeRisks(ova.firmware, flags.firmware ?? ova.firmware)
  if (ova.firmware !== 'bios') bootRisks.push(NO_BOOT_ENTRIES)

  if (!ova.disks.some(({ content }) => content)) {
    cannotBoot.push('no disk or CD has any data; export the VM with its disks and CD images')
  }

  const { bus, isWindows } = guestOf(ova, flags)
  const system = ova.disks.find(({ content, isCd }) => content && !isCd)
  // Only SATA has the same driver on both hypervisors.
  if (system && !(bus === 'sata' && system.address.startsWith('sata'))) {
    if (isWindows && ova.lacksAhci && !flags.diskBus) cannotBoot.push(NO_AHCI)
    else bootRisks.push(`${system.address} becomes ${bus}; ${driverAdvice(bus, isWindows)}`)
  }

  return { cannotBoot, bootRisks }
}
