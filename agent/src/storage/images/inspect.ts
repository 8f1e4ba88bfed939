/**
 * Parses and validates an untrusted image's header before any tool sees the file, because it could
 * name backing or data files that QEMU would open.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { formatSize } from '@keelson/shared/model'

/** Formats that images may have. */
export type ImageFormat = 'qcow2' | 'raw' | 'vhdx' | 'vmdk'

/** Also the name of the tool that decompresses it. */
export type Compression = 'gzip' | 'xz' | 'zstd'

/** The largest virtual size that is accepted. */
export interface SizeLimit {
  readonly bytes: number
  /** For messages. */
  readonly text: string
}

/** The format and size of a disk image. */
export interface ImageFacts {
  readonly format: ImageFormat
  /** The virtual size. */
  readonly sizeBytes: number
  readonly compression?: Compression | undefined
}

/** VMDK and VHDX can keep their size anywhere in the file, so the header does not give it. */
export type ImageHeader = Pick<ImageFacts, 'format'> & Partial<Pick<ImageFacts, 'sizeBytes'>>

/** The number of bytes to inspect at the start of a file. */
export const HEAD_BYTES = 64 * 1024

const SECTOR_BYTES = 512
/** No OS image is larger than this, and a larger image could be used to fill up pools. */
const MAX_SIZE_BYTES = 16 * 2 ** 40
/** Bits in the "incompatible features" field of a qcow2 header. */
const EXTERNAL_DATA = 4n
const CORRUPT = 2n

const COMPRESSIONS: readonly (readonly [hex: string, compression: Compression])[] = [
  ['fd377a585a', 'xz'],
  ['1f8b', 'gzip'],
  ['28b52ffd', 'zstd'],
  // The skippable frame with which pzstd starts.
  ['502a4d18', 'zstd'],
]

const CONVERT = 'convert it with qemu-img convert -O qcow2'

/** The magic bytes of file types that are often mistaken for usable images. */
const UNSUPPORTED: readonly (readonly [
  offset: number,
  hex: string,
  fileType: string,
  remedy: string,
])[] = [
  [0, 'fd377a585a', 'compressed with xz', 'unpack it first'],
  [0, '1f8b', 'compressed with gzip', 'unpack it first'],
  [0, '28b52ffd', 'compressed with zstd', 'unpack it first'],
  [0, '425a68', 'compressed with bzip2', 'unpack it first'],
  [0, '504b0304', 'a ZIP archive', 'unpack it first'],
  [257, '7573746172', 'a tar archive', 'unpack it first, or use keelson vm import for an OVA'],
  [0, '434f5744', 'an ESXi snapshot', CONVERT],
  [0, '636f6e6563746978', 'a VHD image', CONVERT],
  [64, '7f10dabe', 'a VirtualBox image', CONVERT],
]

/** The compression of a file that begins with these bytes. */
export function detectCompression(head: Buffer): Compression | undefined {
  return COMPRESSIONS.find(([hex]) => head.toString('hex', 0, 8).startsWith(hex))?.[1]
}

/** The lowest of the requested limit, the quota and the general limit. */
export function sizeLimit(
  maxSizeBytes = MAX_SIZE_BYTES,
  quotaBytes = Number.POSITIVE_INFINITY,
): SizeLimit {
  const bytes = Math.min(maxSizeBytes, quotaBytes, MAX_SIZE_BYTES)
  const source = bytes === quotaBytes ? ' (the remaining storage quota)' : ''
  return { bytes, text: formatSize(bytes) + source }
}

/** Throws INVALID_ARGUMENT for a disk that is empty or too large. */
export function checkSize(sizeBytes: number, limit: SizeLimit): void {
  // The negation also rejects NaN.
  if (!(sizeBytes > 0)) throw invalidImageError('its disk is empty')

  if (sizeBytes > limit.bytes) {
    throw invalidImageError(
      `its disk has ${formatSize(sizeBytes)}, at most ${limit.text} is allowed`,
    )
  }
}

/** Identifies an image from its first bytes. Throws INVALID_ARGUMENT if it is not usable. */
export function inspectImage(head: Buffer, fileBytes: number): ImageHeader {
  const firstSector = head.toString('latin1', 0, SECTOR_BYTES)
  if (firstSector.startsWith('KDMV')) return inspectVmdk(head, fileBytes)

  // VHDX needs no check for references to other files: QEMU cannot open a VHDX image's parent.
  if (firstSector.startsWith('vhdxfile')) return { format: 'vhdx' }

  if (firstSector.includes('# Disk DescriptorFile')) {
    throw invalidImageError(
      'it is a VMDK descriptor, and its data is in other files',
      'use its -flat.vmdk file',
      `or ${CONVERT}`,
    )
  }

  const isQcow2 = firstSector.startsWith('QFI\xfb')
  const facts = isQcow2 ? inspectQcow2(head) : inspectRaw(head, fileBytes)

  // This is only the general limit. The caller checks the image's own.
  checkSize(facts.sizeBytes, sizeLimit())
  return facts
}

/**
 * Validates the header of a sparse VMDK. Throws INVALID_ARGUMENT if the image is truncated or
 * depends on other files.
 */
function inspectVmdk(head: Buffer, fileBytes: number): ImageHeader {
  if (head.length < SECTOR_BYTES) throw invalidImageError(`it has ${head.length} bytes only`)

  // The header gives sizes and offsets as 64-bit sector counts.
  const bytesAt = (offset: number): number => Number(head.readBigUInt64LE(offset)) * SECTOR_BYTES
  const capacityBytes = bytesAt(12)
  const grainBytes = bytesAt(20)
  const descriptorStart = bytesAt(28)
  const descriptorBytes = bytesAt(36)
  const dataStart = bytesAt(64)

  // Without a capacity, QEMU opens the extent files that the descriptor lists.
  if (capacityBytes === 0) {
    throw invalidImageError('it is a VMware image whose data is in other files', CONVERT)
  }

  const descriptor = head.toString('latin1', descriptorStart, descriptorStart + descriptorBytes)
  if (descriptor.includes('parentFileNameHint')) {
    throw invalidImageError('it is a snapshot that needs its parent disk', CONVERT)
  }

  if (!/^createType\s*=\s*"(monolithicSparse|streamOptimized)"/im.test(descriptor)) {
    throw invalidImageError('it is one part of a split VMDK', CONVERT)
  }

  // Uncompressed data consists of whole grains (VMDK's allocation unit), except at the end of the
  // disk. Any other remainder means truncation, and QEMU would read the missing part as zeros.
  const isCompressed = head.readUInt16LE(77) !== 0
  const partialBytes = (fileBytes - dataStart) % grainBytes
  if (!isCompressed && partialBytes !== 0 && partialBytes !== capacityBytes % grainBytes) {
    throw invalidImageError('it is truncated: its last grain is incomplete')
  }

  return { format: 'vmdk' }
}

/**
 * Validates a qcow2 header, and returns the virtual size. Throws INVALID_ARGUMENT if the image
 * refers to other files, is encrypted or is marked as damaged.
 */
function inspectQcow2(head: Buffer): ImageFacts {
  const version3HeaderBytes = 104
  if (head.length < version3HeaderBytes) throw invalidImageError(`it has ${head.length} bytes only`)

  const version = head.readUInt32BE(4)
  if (version !== 2 && version !== 3) {
    throw invalidImageError(`it is qcow2 of version ${version}, not 2 or 3`)
  }

  const incompatibleFeatures = version === 3 ? head.readBigUInt64BE(72) : 0n
  const backingFileOffset = head.readBigUInt64BE(8)
  if (backingFileOffset !== 0n) {
    throw invalidImageError('it has a backing file', 'flatten it with qemu-img convert -O qcow2')
  }

  if (incompatibleFeatures & EXTERNAL_DATA) throw invalidImageError('its data is in another file')
  if (incompatibleFeatures & CORRUPT) throw invalidImageError('it is marked as damaged')

  const encryptionMethod = head.readUInt32BE(32)
  if (encryptionMethod !== 0) throw invalidImageError('it is encrypted')
  return { format: 'qcow2', sizeBytes: Number(head.readBigUInt64BE(24)) }
}

/**
 * Validates a file that has no known image header as a raw disk. Any file could pass as raw, so
 * known unsupported types are rejected, and an MBR boot signature or an ISO 9660 header is
 * required.
 */
function inspectRaw(head: Buffer, fileBytes: number): ImageFacts {
  for (const [offset, magicHex, fileType, remedy] of UNSUPPORTED) {
    if (head.subarray(offset, offset + magicHex.length / 2).toString('hex') === magicHex) {
      throw invalidImageError(`it is ${fileType}`, remedy)
    }
  }

  const hasBootSignature = head.subarray(510, 512).toString('hex') === '55aa'
  const isIso = head.subarray(32_769, 32_774).toString('latin1') === 'CD001'
  if (!hasBootSignature && !isIso) {
    const firstBytes = JSON.stringify(head.subarray(0, 24).toString('latin1'))
    throw invalidImageError(
      `it is neither qcow2 nor a raw disk, and begins with ${firstBytes}`,
      'VMDK, VHDX and ISO images are also supported',
    )
  }

  if (fileBytes % SECTOR_BYTES !== 0) {
    throw invalidImageError(
      `it is truncated: ${fileBytes} bytes is not a multiple of the sector size ${SECTOR_BYTES}`,
    )
  }

  return { format: 'raw', sizeBytes: fileBytes }
}

/** The error for a file that is not accepted as an image. */
export function invalidImageError(problem: string, ...details: string[]): KeelsonError {
  return new KeelsonError('INVALID_ARGUMENT', `the image cannot be used: ${problem}`, {
    details,
  })
}
