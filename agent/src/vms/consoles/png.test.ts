import { decode } from 'fast-png'
import { expect, it } from 'vitest'
import { encodePng, isPng, readPpm } from './png.ts'

const pixels = Buffer.from([255, 0, 0, 255, 0, 9, 0, 0, 0, 1, 2, 3])
const ppm = (head: string) => Buffer.concat([Buffer.from(head), pixels])

it('parses a PPM file with comments, and rejects a truncated file', () => {
  const picture = { width: 2, height: 2, pixels }
  expect(readPpm(ppm('P6\n2 2\n255\n'))).toEqual(picture)
  expect(readPpm(ppm('P6\n# by hand\n2 2\n255\n'))).toEqual(picture)
  expect(readPpm(ppm('P6\n2 3\n255\n'))).toBeUndefined()
  expect(readPpm(ppm('P5\n2 2\n255\n'))).toBeUndefined()
})

it('encodes a picture as a PNG with the same pixels', async () => {
  const png = Buffer.from(await encodePng({ width: 2, height: 2, pixels }))
  expect(isPng(png)).toBe(true)
  expect(isPng(pixels)).toBe(false)
  expect(decode(png, { checkCrc: true })).toMatchObject({
    width: 2,
    height: 2,
    channels: 3,
    data: new Uint8Array(pixels),
  })
})
