import { once } from 'node:events'
import { mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { createServer, type Server, type Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { ConsoleOutput } from '@keelson/shared/model'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { type Consoles, openConsoles } from './consoles.ts'

let directory: string
let guest: Server
let consoles: Consoles
let said: ConsoleOutput[]
let sockets: Socket[]

const tell = async (output: ConsoleOutput) => void said.push(output)
const textOf = (id: number) =>
  said
    .filter((one) => one.id === id)
    .map(({ data }) => Buffer.from(data).toString())
    .join('')

const type = (id: number, text = '', closes = false) =>
  consoles.take({ id, machineUid: 'm1', data: Buffer.from(text), closes }, tell)

beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'keelson-consoles-'))
  consoles = openConsoles(directory)
  said = []
  sockets = []

  // Simulates a guest that echoes its input.
  guest = createServer(
    (socket) => void sockets.push(socket.on('data', (data) => socket.write(data))),
  )
  await once(guest.listen(join(directory, 'm1.console')), 'listening')
})
afterEach(() => {
  consoles.closeAll()
  for (const socket of sockets) socket.destroy()
  guest.close()
  rmSync(directory, { recursive: true })
})

it('relays console input to the VM, and all of its output to the client', async () => {
  const long = 'x'.repeat(100_000)
  type(1, long)
  await expect.poll(() => textOf(1)).toBe(long)
  expect(said.every(({ data }) => data.length <= 16_384)).toBe(true)
})

it('connects a viewer to a VNC socket that is linked only after the request', async () => {
  const input = { id: 1, machineUid: 'm1', data: Buffer.from('early'), closes: false }
  consoles.take({ ...input, display: true }, tell)
  await new Promise(setImmediate)

  symlinkSync(join(directory, 'm1.console'), join(directory, 'm1.vnc'))
  await expect.poll(() => textOf(1)).toBe('early')
})

it('disconnects the current client when another client opens the console', async () => {
  type(1, 'one')
  await expect.poll(() => textOf(1)).toBe('one')
  type(2, 'two')
  await expect.poll(() => textOf(2)).toBe('two')
  expect(said.find(({ ended }) => ended !== '')).toMatchObject({
    id: 1,
    ended: 'another client has taken over this console',
  })
})

it('does not reopen a closed console when late input arrives', async () => {
  type(1, 'one')
  type(2, 'two')
  await expect.poll(() => textOf(2)).toBe('two')
  type(1, 'late')
  type(2, '!')
  await expect.poll(() => textOf(2)).toBe('two!')
  expect(said.filter(({ ended }) => ended !== '')).toHaveLength(1)
})

it.each([
  ['the VM stops', () => sockets[0]!.destroy(), 'stopped'],
  ['the client closes it', () => type(1, '', true), 'closed'],
])('ends a console session when %s', async (_, end, why) => {
  type(1, 'hello')
  await expect.poll(() => textOf(1)).toBe('hello')
  end()
  await expect.poll(() => said.at(-1)?.ended).toContain(why)
})

it('reports an error if the VM has no console socket', async () => {
  consoles.take({ id: 1, machineUid: 'gone', data: new Uint8Array(), closes: false }, tell)
  await expect.poll(() => said.at(-1)?.ended).toContain('check that it is running')
})
