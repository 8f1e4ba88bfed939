/** Converts QEMU's PPM screenshots to PNG. */
import { crc32, deflateSync } from 'node:zlib'

/** A picture: three bytes for each pixel, red, green and blue, row by row. */
export interface Picture {
  readonly width: number
  readonly height: number
  readonly pixels: Uint8Array
}

const SIGNATURE = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a])
const COLOUR_TYPE_RGB = 2
/** PNG's Sub filter subtracts the pixel on the left, so areas of one colour compress well. */
const FILTER_SUB = 1

/** Whether the file starts with the PNG signature. */
export function isPng(file: Uint8Array): boolean {
  return SIGNATURE.equals(file.subarray(0, SIGNATURE.length))
}

/** Decodes a binary PPM file as QEMU writes it; undefined if it is invalid or truncated. */
export function readPpm(file: Uint8Array): Picture | undefined {
  const header = Buffer.from(file.subarray(0, 1_024)).toString('latin1')
  const match = /^P6\s+(?:#.*\n\s*)*(\d+)\s+(\d+)\s+255\s/.exec(header)
  if (!match) return undefined

  const width = Number(match[1])
  const height = Number(match[2])
  const headerBytes = match[0].length
  const pixelBytes = width * height * 3

  const pixels = file.subarray(headerBytes, headerBytes + pixelBytes)
  return pixels.length === pixelBytes ? { width, height, pixels } : undefined
}

/** Encodes a picture as an 8-bit RGB PNG. */
export function encodePng({ height, pixels, width }: Picture): Uint8Array {
  const header = Buffer.alloc(13)
  header.writeUInt32BE(width, 0)
  header.writeUInt32BE(height, 4)
  const bitDepth = 8
  header.set([bitDepth, COLOUR_TYPE_RGB], 8)

  // Each row starts with a byte that names its filter. The Sub filter stores each colour value as
  // its difference from the pixel on the left, which is three bytes earlier.
  const rowBytes = width * 3
  const rows = Buffer.alloc((rowBytes + 1) * height)
  for (let y = 0; y < height; y++) {
    const outputOffset = y * (rowBytes + 1)
    const inputOffset = y * rowBytes
    rows[outputOffset] = FILTER_SUB

    for (let x = 0; x < rowBytes; x++) {
      rows[outputOffset + 1 + x] =
        pixels[inputOffset + x]! - (x < 3 ? 0 : pixels[inputOffset + x - 3]!)
    }
  }

  return Buffer.concat([
    SIGNATURE,
    pngChunk('IHDR', header),
    pngChunk('IDAT', deflateSync(rows)),
    pngChunk('IEND', Buffer.alloc(0)),
  ])
}

function pngChunk(type: string, data: Uint8Array): Buffer {
  const size = Buffer.alloc(4)
  size.writeUInt32BE(data.length)

  const typeAndData = Buffer.concat([Buffer.from(type), data])
  const checksum = Buffer.alloc(4)
  checksum.writeUInt32BE(crc32(typeAndData))
  return Buffer.concat([size, typeAndData, checksum])
}
