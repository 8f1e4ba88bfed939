/**
 * What a file says of the disk in it. Whoever made it may have named other files as its backing or
 * data, which QEMU would open: so its header is read here, before any tool sees the file.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'

/** Formats that images may have. */
export type ImageFormat = 'qcow2' | 'raw'

/** A disk in a file. */
export interface ImageFacts {
  readonly format: ImageFormat
  /** As a guest sees it. */
  readonly sizeBytes: number
}

/** So much of a file is looked at. */
export const HEAD_BYTES = 64 * 1024

const SECTOR_BYTES = 512
/** Larger ones are no images of systems, but a way to fill pools. */
const LARGEST_BYTES = 16 * 2 ** 40
/** Of qcow2, in bits of what a reader has to know. */
const EXTERNAL_DATA = 4n
const CORRUPT = 2n

/** Beginnings of files that people take for images, at their offsets. */
const OTHERS: readonly (readonly [offset: number, hex: string, what: string, cure: string])[] = [
  [0, 'fd377a585a', 'compressed with xz', 'unpack it first'],
  [0, '1f8b', 'compressed with gzip', 'unpack it first'],
  [0, '28b52ffd', 'compressed with zstd', 'unpack it first'],
  [0, '425a68', 'compressed with bzip2', 'unpack it first'],
  [0, '504b0304', 'a ZIP archive', 'unpack it first'],
  [257, '7573746172', 'a tar archive', 'unpack it first'],
  [0, '4b444d56', 'a VMware image', 'convert it with qemu-img convert -O qcow2'],
  [0, '7668647866696c65', 'a Hyper-V VHDX image', 'convert it with qemu-img convert -O qcow2'],
  [64, '7f10dabe', 'a VirtualBox image', 'convert it with qemu-img convert -O qcow2'],
]

/** Reads the begin of a file of so many bytes; raises INVALID_ARGUMENT for what is no image. */
export function inspectImage(head: Buffer, fileBytes: number): ImageFacts {
  const facts =
    head.subarray(0, 4).toString('latin1') === 'QFI\xfb' ? qcow2(head) : raw(head, fileBytes)
  const { sizeBytes } = facts
  if (sizeBytes === 0) throw refusal('its disk is empty')
  if (sizeBytes > LARGEST_BYTES)
    throw refusal(`its disk has ${formatSize(sizeBytes)}, at most ${formatSize(LARGEST_BYTES)}`)
  return facts
}

function qcow2(head: Buffer): ImageFacts {
  if (head.length < 104) throw refusal(`it has ${head.length} bytes only`)
  const version = head.readUInt32BE(4)
  if (version !== 2 && version !== 3) throw refusal(`it is qcow2 of version ${version}, not 2 or 3`)
  const features = version === 3 ? head.readBigUInt64BE(72) : 0n
  if (head.readBigUInt64BE(8) !== 0n)
    throw refusal('it has a backing file', 'flatten it with qemu-img convert -O qcow2')
  if (features & EXTERNAL_DATA) throw refusal('its data is in another file')
  if (features & CORRUPT) throw refusal('it is marked as damaged')
  if (head.readUInt32BE(32) !== 0) throw refusal('it is encrypted')
  return { format: 'qcow2', sizeBytes: Number(head.readBigUInt64BE(24)) }
}

/** Everything could be a raw image; what can be booted from has marks. */
function raw(head: Buffer, fileBytes: number): ImageFacts {
  for (const [offset, hex, what, cure] of OTHERS)
    if (head.subarray(offset, offset + hex.length / 2).toString('hex') === hex)
      throw refusal(`it is ${what}`, cure)
  const isDisk = head.subarray(510, 512).toString('hex') === '55aa'
  const isDisc = head.subarray(32_769, 32_774).toString('latin1') === 'CD001'
  if (!isDisk && !isDisc) {
    const begin = JSON.stringify(head.subarray(0, 24).toString('latin1'))
    throw refusal(`it is neither qcow2 nor a raw disk, and begins with ${begin}`)
  }
  if (fileBytes % SECTOR_BYTES !== 0)
    throw refusal(
      `it is truncated: ${fileBytes} bytes is not a multiple of the sector size ${SECTOR_BYTES}`,
    )
  return { format: 'raw', sizeBytes: fileBytes }
}

function refusal(problem: string, ...details: string[]): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `the image cannot be used: ${problem}`, {
    details,
  })
}
