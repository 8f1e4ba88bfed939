import { expect, it } from 'vitest'
import { inspectImage } from './inspect.ts'

const MIB = 2 ** 20

/** The header of a 64 MiB qcow2 image, with field overrides by byte offset. */
function qcow2(numbers: Readonly<Record<number, bigint>> = {}): Buffer {
  const head = Buffer.alloc(1024)
  head.write('QFI\xfb', 'latin1')
  head.writeUInt32BE(3, 4)
  head.writeBigUInt64BE(BigInt(64 * MIB), 24)

  for (const [offset, value] of Object.entries(numbers)) {
    head.writeBigUInt64BE(value, Number(offset))
  }

  return head
}

function disk(hex: string, offset: number, length = 1024): Buffer {
  const head = Buffer.alloc(length)
  head.write(hex, offset, 'hex')
  return head
}

it.each([
  ['qcow2', qcow2(), { format: 'qcow2', sizeBytes: 64 * MIB }],
  ['a raw disk', disk('55aa', 510), { format: 'raw', sizeBytes: 8 * MIB }],
  ['an ISO image', disk('4344303031', 32_769, 40_000), { format: 'raw', sizeBytes: 8 * MIB }],
])('detects the format and size of %s', (_, head, facts) => {
  expect(inspectImage(head, 8 * MIB)).toEqual(facts)
})

it.each([
  ['it has a backing file', qcow2({ 8: 512n })],
  ['its data is in another file', qcow2({ 72: 4n })],
  ['it is marked as damaged', qcow2({ 72: 2n })],
  ['it is encrypted', qcow2({ 32: 1n << 32n })],
  ['its disk is empty', qcow2({ 24: 0n })],
  ['its disk has 8 EiB, at most 16 TiB', qcow2({ 24: 1n << 63n })],
  ['it has 20 bytes only', qcow2().subarray(0, 20)],
  ['it is compressed with xz', disk('fd377a585a00', 0)],
  ['it is a VMware image', disk('4b444d56', 0)],
  ['begins with "<html>', Buffer.from('<html>Not found</html>')],
  ['begins with ""', Buffer.alloc(0)],
  ['it is truncated: 8388609 bytes', disk('55aa', 510), 8 * MIB + 1],
])('rejects an invalid image with the error: %s', (message, head, fileBytes = 8 * MIB) => {
  expect(() => inspectImage(head, fileBytes)).toThrow(message)
})
