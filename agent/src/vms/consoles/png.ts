/** Converts QEMU's PPM screenshots to PNG. */

const PNG_SIGNATURE = Buffer.from('89504e470d0a1a0a', 'hex')

/** A picture: three bytes for each pixel, red, green and blue, row by row. */
export interface Picture {
  readonly width: number
  readonly height: number
  readonly pixels: Uint8Array
}

/** Whether the file starts with the PNG signature. */
export function isPng(file: Uint8Array): boolean {
  return PNG_SIGNATURE.equals(file.subarray(0, PNG_SIGNATURE.length))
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
export async function encodePng({ height, pixels, width }: Picture): Promise<Uint8Array> {
  // The library costs several MiB once it is loaded, and most agents never need it.
  const { encode } = await import('fast-png')
  return encode({ width, height, data: pixels, channels: 3, depth: 8 }, { zlib: { level: 6 } })
}
