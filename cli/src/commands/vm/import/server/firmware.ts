/** Builds the new VM's firmware volume from the source's UEFI variables and TPM state. */
import { encodeFirmwareSlot } from '@keelson/shared/firmware-state'
import type { ImportFlags } from '../spec.ts'
import { enforcesSecureBoot, readTpmState, readUefiVariables } from './firmware-formats.ts'
import type { FirmwareKind, ImageRef, SourceVm } from './source.ts'

/** The firmware of the new VM. */
export interface ImportedFirmware {
  readonly kind: FirmwareKind
  /** The start of the firmware volume; empty if no state is kept. */
  readonly content: Buffer
  readonly losesBootEntries?: boolean
  readonly omissions: readonly string[]
}

const MODES = { bios: undefined, uefi: 'Uefi', 'uefi-secure-boot': 'UefiSecureBoot' } as const

/** `read` returns the start of an image, which is empty if the image does not exist. */
export async function importFirmware(
  vm: SourceVm,
  flags: Pick<ImportFlags, 'firmware' | 'resetTpm'>,
  read: (image: ImageRef) => Promise<Buffer>,
): Promise<ImportedFirmware> {
  const variables = vm.uefiVariables && readUefiVariables(await read(vm.uefiVariables))
  const tpm = vm.tpmState && !flags.resetTpm && readTpmState(await read(vm.tpmState))
  let found = vm.firmware
  if (variables) found = enforcesSecureBoot(variables) ? 'uefi-secure-boot' : 'uefi'

  const kind = flags.firmware ?? found
  const files: Record<string, string> = {}
  const omissions: string[] = []
  if (variables && kind === found) {
    files.uefi = variables.toString('base64')
  } else if (found !== 'bios') {
    const cause = variables ? `are for ${found}` : "are missing or not in OVMF's format"
    omissions.push(`the UEFI variables and boot entries, which ${cause}`)
  }

  if (tpm) files.tpm = tpm.toString('base64')

  if (vm.hasTpm) {
    const lost = tpm
      ? "the TPM's boot measurements"
      : "the TPM's state, as the VM gets an empty TPM 2.0"

    omissions.push(`${lost}; have the recovery keys of encrypted disks ready`)
  }

  const slot = encodeFirmwareSlot({ sequence: 0, node: '', mode: MODES[kind], files })
  const losesBootEntries = found !== 'bios' && kind !== 'bios' && !files.uefi
  return {
    kind,
    losesBootEntries,
    content: files.uefi || files.tpm ? slot : Buffer.alloc(0),
    omissions,
  }
}
