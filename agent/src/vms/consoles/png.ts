/** Converts QEMU's PPM screenshots to PNG. */
import { crc32, deflateSync } from 'node:zlib'

/** A picture: three bytes for each pixel, red, green and blue, row by row. */
export interface Picture {
  readonly width: number
  readonly height: number
  readonly pixels: Uint8Array
}

const SIGNATURE = Buffer.from([0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a])
const COLOUR = 2
/** Subtracts the pixel on the left: what screens show is mostly the same for many pixels. */
const LEFT = 1

/** Whether it is a PNG already. */
export function isPng(file: Uint8Array): boolean {
  return SIGNATURE.equals(file.subarray(0, SIGNATURE.length))
}

/** The picture in a file of PPM, as QEMU writes it; undefined if it is none, or cut off. */
export function readPpm(file: Uint8Array): Picture | undefined {
  const head = Buffer.from(file.subarray(0, 1_024)).toString('latin1')
  const found = /^P6\s+(?:#.*\n\s*)*(\d+)\s+(\d+)\s+255\s/.exec(head)
  if (!found) return undefined

  const [width, height] = [Number(found[1]), Number(found[2])]
  const pixels = file.subarray(found[0].length, found[0].length + width * height * 3)
  return pixels.length === width * height * 3 ? { width, height, pixels } : undefined
}

/** The picture as a file. */
export function encodePng({ height, pixels, width }: Picture): Uint8Array {
  const head = Buffer.alloc(13)
  head.writeUInt32BE(width, 0)
  head.writeUInt32BE(height, 4)
  head.set([8, COLOUR], 8)

  const rowBytes = width * 3
  const rows = Buffer.alloc((rowBytes + 1) * height)
  for (let y = 0; y < height; y++) {
    const [to, from] = [y * (rowBytes + 1), y * rowBytes]
    rows[to] = LEFT

    for (let x = 0; x < rowBytes; x++) {
      rows[to + 1 + x] = pixels[from + x]! - (x < 3 ? 0 : pixels[from + x - 3]!)
    }
  }

  return Buffer.concat([
    SIGNATURE,
    chunk('IHDR', head),
    chunk('IDAT', deflateSync(rows)),
    chunk('IEND', Buffer.alloc(0)),
  ])
}

function chunk(type: string, data: Uint8Array): Buffer {
  const size = Buffer.alloc(4)
  size.writeUInt32BE(data.length)

  const named = Buffer.concat([Buffer.from(type), data])
  const sum = Buffer.alloc(4)
  sum.writeUInt32BE(crc32(named))
  return Buffer.concat([size, named, sum])
}
