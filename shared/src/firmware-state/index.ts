/**
 * The format of a VM's firmware volume, which holds its UEFI variables and TPM state. Agents read
 * and write it, and `vm import` writes its first slot.
 */
import { hash } from 'node:crypto'

/** The content of one slot. */
export interface SavedFirmware {
  /** Increases with each write. */
  readonly sequence: number
  /** The node that wrote it; empty for an import. */
  readonly node: string
  /** The firmware that the UEFI variables are for; absent if unknown. */
  readonly mode?: string | undefined
  /** "tpm" and "uefi", in base64. */
  readonly files: Readonly<Record<string, string>>
}

/** The size of each of the two slots. */
export const FIRMWARE_SLOT_BYTES = 2 ** 21

const MARK = 'keelson-firmware-1'
const HEAD = new RegExp(`^${MARK} (\\d+) ([\\da-f]{64})\n`)

/** The caller checks that the result fits a slot. */
export function encodeFirmwareSlot(saved: SavedFirmware): Buffer {
  const body = JSON.stringify(saved)
  return Buffer.from(`${MARK} ${Buffer.byteLength(body)} ${hash('sha256', body)}\n${body}`)
}

/** Verifies and decodes a slot. */
export function decodeFirmwareSlot(slot: Buffer): SavedFirmware | 'Empty' | 'Damaged' {
  const [head, length, sum] = HEAD.exec(slot.toString('latin1', 0, 128)) ?? []
  if (head === undefined) return 'Empty'

  const body = slot.toString('utf8', head.length, head.length + Number(length))
  return hash('sha256', body) === sum ? JSON.parse(body) : 'Damaged'
}
