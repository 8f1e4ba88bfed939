import { expect, it } from 'vitest'
import { createRpcFilter, detectMigrationFinish } from './rpc-filter.ts'

const LIBVIRT = 0x20008086

function message(program: number, procedure: number, body = '', type = 0, status = 0): Buffer {
  const head = Buffer.alloc(28)
  const numbers = [28 + body.length, program, 1, procedure, type, 7, status]
  for (const [index, number] of numbers.entries()) head.writeUInt32BE(number, 4 * index)
  return Buffer.concat([head, Buffer.from(body)])
}

it.each([1, 7, 28, 1_000])(
  'the libvirt RPC filter passes migration calls and rejects other calls when data arrives in %i-byte chunks',
  (pieceBytes) => {
    const gate = createRpcFilter()

    const pass = (...messages: readonly Buffer[]) => {
      const all = Buffer.concat(messages)
      for (let at = 0; at < all.length; at += pieceBytes) gate(all.subarray(at, at + pieceBytes))
    }

    const other = message(LIBVIRT, 10)

    // Guest memory that looks like an RPC header is not treated as a call.
    pass(
      message(LIBVIRT, 66),
      message(LIBVIRT, 304, other.toString('ascii')),
      message(0x6b656570, 1),
    )
    expect(() => pass(message(LIBVIRT, 304, 'memory'), other)).toThrow(
      'libvirt call 10 of program 20008086 is not part of a migration',
    )
  },
)

it.each([
  ['a call to another RPC program', message(0x20008087, 1), /is not part of a migration/],
  ['a message with an invalid length', Buffer.alloc(28), /invalid libvirt message length: 0 bytes/],
])('the libvirt RPC filter rejects %s', (_, wrong, why) => {
  expect(() => createRpcFilter()(wrong)).toThrow(why)
})

it.each([
  ['a successful Finish', message(LIBVIRT, 306, 'domain', 1), 1],
  ['a failed Finish', message(LIBVIRT, 306, 'error', 1, 1), 0],
  ['a successful Prepare', message(LIBVIRT, 304, '', 1), 0],
])(
  "treats a migration as finished only on libvirt's reply to a successful Finish call (case: %s)",
  (_, reply, times) => {
    let heard = 0
    detectMigrationFinish(() => heard++)(reply)
    expect(heard).toBe(times)
  },
)

it('allows the libvirt call that makes QEMU listen on a port only if the migration has reserved a port', () => {
  const prepare = message(LIBVIRT, 303)
  expect(() => createRpcFilter()(prepare)).toThrow('is not part of a migration')
  expect(() => createRpcFilter(true)(prepare)).not.toThrow()
})
