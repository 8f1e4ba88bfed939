import type { CoordinatorMessage } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { type Consoles, createConsoles } from './consoles.ts'

const [n1, n2] = [{ node: 'n1' }, { node: 'n2' }]
const bytes = (text: string) => Buffer.from(text)

function open(consoles: Consoles) {
  const sent: CoordinatorMessage[] = []
  const console = consoles.open(n1, 'm1', (message) => void sent.push(message))
  const abort = new AbortController()
  const read: string[] = []
  const over = (async () => {
    for await (const data of console.output(abort.signal)) read.push(Buffer.from(data).toString())
    return 'closed'
  })().catch((error: Error) => error.message)

  return { abort, console, over, read, sent }
}

it("a console delivers the VM's output in order, and forwards input to the VM", async () => {
  const consoles = createConsoles()
  const { abort, console, over, read, sent } = open(consoles)
  console.write(bytes('ls'))
  for (const text of ['a', 'b']) consoles.said(n1, { id: 1, data: bytes(text), ended: '' })
  await expect.poll(() => read).toEqual(['a', 'b'])
  abort.abort()
  expect(await over).toBe('closed')
  expect(sent).toMatchObject([
    { id: 1, machineUid: 'm1', closes: false },
    { data: bytes('ls') },
    { closes: true },
  ])
})

it('accepts console output from a node only for its own VMs', async () => {
  const consoles = createConsoles()
  const { abort, over, read } = open(consoles)
  consoles.said(n2, { id: 1, data: bytes('no'), ended: 'no' })
  consoles.said(n1, { id: 1, data: bytes('yes'), ended: '' })
  await expect.poll(() => read).toEqual(['yes'])
  abort.abort()
  await over
})

it('tells the reader why a console has closed, after all remaining output', async () => {
  const consoles = createConsoles()
  const { over, read } = open(consoles)
  consoles.said(n1, { id: 1, data: bytes('bye'), ended: 'the VM has stopped' })
  expect([await over, read]).toEqual(['the VM has stopped', ['bye']])

  const other = open(consoles)
  consoles.lost(n1)
  expect(await other.over).toContain('has disconnected')
})

it('a console closes without an error when its VM stops', async () => {
  const consoles = createConsoles()
  const { over, read, sent } = open(consoles)
  const ended = 'the VM has stopped'
  consoles.said(n1, { id: 1, data: bytes('bye'), ended, stopped: true })
  expect([await over, read]).toEqual(['closed', ['bye']])
  expect(sent).toHaveLength(1)
})

it('a VM console drops the oldest buffered output when its reader falls behind', async () => {
  const consoles = createConsoles()
  const console = consoles.open(n1, 'm1', () => undefined)
  for (let part = 0; part < 40; part++) {
    consoles.said(n1, { id: 1, data: Buffer.alloc(65_536, part), ended: '' })
  }

  consoles.said(n1, { id: 1, data: bytes(''), ended: 'over' })

  const parts: number[] = []

  const read = async () => {
    for await (const data of console.output(new AbortController().signal)) parts.push(data[0]!)
  }

  await expect(read()).rejects.toThrow('over')
  expect(parts).toEqual(Array.from({ length: 16 }, (_, index) => index + 24))
})
