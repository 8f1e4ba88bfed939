/** What an import says about the first boot, for both servers and OVAs. */

/** Each line has a cause and a remedy. */
export interface BootCheck {
  /** The import is refused for these, unless `--allow-unbootable` is given. */
  readonly cannotBoot: readonly string[]
  /** These depend on the content of the disks, which the import does not inspect. */
  readonly bootRisks: readonly string[]
}

/** Ends a refusal. */
export const UNBOOTABLE_HINT = 'to import a VM that cannot boot, pass --allow-unbootable'

/** For Windows before Vista on SATA. */
export const NO_AHCI =
  'this Windows has no SATA (AHCI) driver; install one or the virtio driver on the source, and pass --disk-bus'

/** For a UEFI guest whose variables are not kept. */
export const NO_BOOT_ENTRIES =
  'without its UEFI boot entries, the guest needs the fallback loader EFI/BOOT/BOOTX64.EFI'

const LINUX_MODULES: Readonly<Record<string, string>> = {
  sata: 'ahci',
  scsi: 'virtio_scsi',
  virtio: 'virtio_blk',
}

/** What a guest needs in order to boot from a bus that is new to it. */
export function driverAdvice(bus: string, isWindows: boolean): string {
  if (!isWindows) {
    return `the guest needs its driver at boot (Linux: ${LINUX_MODULES[bus]} in the initramfs)`
  }

  return bus === 'sata'
    ? 'if Windows stops with INACCESSIBLE_BOOT_DEVICE, start it once in Safe Mode'
    : 'Windows needs the virtio driver installed on the source'
}

/** The risks of overriding the source's firmware. */
export function firmwareChangeRisks(source: string, chosen: string): string[] {
  if ((source === 'bios') !== (chosen === 'bios')) {
    return [`the guest was installed for ${source}, and needs a boot loader for ${chosen}`]
  }

  const isStricter = chosen === 'uefi-secure-boot' && source !== chosen
  return isStricter ? ['Secure Boot needs a signed boot loader and kernel'] : []
}
