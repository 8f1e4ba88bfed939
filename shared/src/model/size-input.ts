/** Parses sizes that people type, and catches those that would be misread. */
import { KeelsonError } from '../errors/index.ts'
import { formatSize, parseSize } from './quantity.ts'

const MIB = 2 ** 20
const BARE_NUMBER = /^\s*\d+(\.\d+)?\s*$/
const WITH_PREFIX = /^\s*(\d+(?:\.\d+)?)\s*([KMGTP])i?B?\s*$/i
const DECIMAL_UNIT = /[\d\s][kKMGTP]B?\s*$/

/** A bare number below `minBytes` lacks its unit: GiB below `mibFrom`, and MiB from there. */
const PLAUSIBLE = {
  memory: { minBytes: MIB, mibFrom: 256 },
  capacity: { minBytes: MIB, mibFrom: 4096 },
  // A volume can be as small as one block.
  volume: { minBytes: 4096, mibFrom: 4096 },
  rate: { minBytes: 4096, mibFrom: 0 },
} as const

/** What a size measures. `capacity` is a VM's disk, a storage quota or a limit. */
export type SizeKind = keyof typeof PLAUSIBLE

/** Like `parseSize`, but also refuses a bare number that cannot be meant as bytes. */
export function parseSizeInput(text: string, kind: SizeKind): number {
  const { mibFrom, minBytes } = PLAUSIBLE[kind]
  const number = Number(text)

  if (BARE_NUMBER.test(text) && number > 0 && number < minBytes) {
    const likely = `${number}${number < mibFrom ? 'GiB' : 'MiB'}`
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${number} has no unit, so it would be bytes; did you mean ${likely}?`,
    )
  }

  return parseSize(text)
}

/** Bytes of guest memory. As in QEMU, "4G", "4GB" and "4096M" are 4 GiB. */
export function parseMemory(text: string): number {
  const binary = binarySpelling(text)
  if (binary === undefined || isDecimalMemory(text)) return parseSizeInput(text, 'memory')

  return parseSize(binary)
}

/**
 * A decimal size that is a whole number of MiB, such as 16384M, has always been valid memory.
 * Reading it as binary would resize the VMs of existing manifests.
 */
function isDecimalMemory(text: string): boolean {
  return DECIMAL_UNIT.test(text) && parseSize(text) % MIB === 0
}

/** A warning if memory that was typed as `text` was read in decimal units, as `sizeBytes`. */
export function decimalMemoryWarning(text: string, sizeBytes: number): string | undefined {
  if (sizeBytes === 0 || !DECIMAL_UNIT.test(text) || sizeBytes !== parseSize(text)) return undefined

  return `${text} is read as decimal, which is ${formatSize(sizeBytes)}; did you mean ${binarySpelling(text)}?`
}

function binarySpelling(text: string): string | undefined {
  const [, number, prefix] = WITH_PREFIX.exec(text) ?? []
  return prefix && `${number}${prefix.toUpperCase()}iB`
}
