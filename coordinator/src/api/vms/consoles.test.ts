import { Readable } from 'node:stream'
import type { CallContext } from '@keelson/shared/grpc'
import type { VirtualMachine } from '@keelson/shared/model'
import { systemClock } from '@keelson/shared/runtime'
import { beforeEach, expect, it } from 'vitest'
import { type Console, createConsoles } from '../../nodes/dispatch/index.ts'
import { createFeed } from '../../store/commit/index.ts'
import type { Term } from '../term.ts'
import { consoleHandlers } from './consoles.ts'

type Status = Partial<VirtualMachine['status']>

const as = (name: string, role = 'admin') =>
  ({
    identity: { kind: 'user', name, role },
    method: 'a.B.C',
    signal: new AbortController().signal,
  }) as unknown as CallContext

let vms: Map<string, VirtualMachine>
let feed: ReturnType<typeof createFeed>
let consoles: ReturnType<typeof createConsoles>
let opened: string[]
let revision: number
const links = new Map(['n1', 'n2'].map((node) => [node, { node }]))

function change(status: Status): void {
  const before = vms.get('web')?.status
  const meta = { name: 'web', uid: 'm1' }
  vms.set('web', { meta, status: { ...before, ...status } } as VirtualMachine)
  feed.publish({ revision: ++revision, changes: [] })
}

function start() {
  const openConsole = (node: string, uid: string): Console => {
    opened.push(node)
    return consoles.open(links.get(node)!, uid, () => undefined)
  }

  const state = { virtualMachines: vms, revision }
  const term = {
    dispatcher: { openConsole, presence: () => ({ connected: false }) },
    pipeline: { feed, state },
  } as unknown as Term

  return consoleHandlers(() => term, systemClock)
}

/** Reads on in the background; resolves to all that was printed when it is over. */
async function read(stream: AsyncIterable<{ readonly output: Uint8Array }>): Promise<string> {
  let text = ''
  for await (const { output } of stream) text += Buffer.from(output)
  return text
}

/** The `id`th console says something, and is over. */
const say = (node: string, id: number, text: string, ended = 'it is gone') =>
  consoles.said(links.get(node)!, { id, data: Buffer.from(text), ended, stopped: true })

beforeEach(() => {
  vms = new Map()
  feed = createFeed(0, 8)
  consoles = createConsoles()
  opened = []
  revision = 0
  change({ phase: 'Running', node: 'n1', targetNode: '' })
})

it('a console follows its VM to another node, and ends when the VM stops', async () => {
  const printed = read(start().openConsole!({ virtualMachine: 'web' }, as('ada')) as never)
  await expect.poll(() => opened).toEqual(['n1'])
  change({ phase: 'Migrating', targetNode: 'n2' })
  say('n1', 1, 'here, ')
  await new Promise(setImmediate)
  expect(opened).toEqual(['n1'])
  change({ phase: 'Running', node: 'n2', targetNode: '' })
  await expect.poll(() => opened).toEqual(['n1', 'n2'])
  say('n2', 2, 'there')
  expect(await printed).toBe('here, there')
})

it.each([
  ['migrated', { node: 'n2' }, true],
  ['stopped', { phase: 'Stopped' }, false],
] as const)(
  'the graphical console stream ends when its VM has %s, and tells the client whether a migration was the cause',
  async (_, status, migrated) => {
    const all = Readable.from(start().openDisplay!({ virtualMachine: 'web' }, as('ada'))).toArray()
    await expect.poll(() => opened).toEqual(['n1'])
    change(status)
    say('n1', 1, 'RFB')
    expect((await all).at(-1)).toMatchObject({ migrated })
    expect(opened).toEqual(['n1'])
  },
)

it('a console accepts input only from the user who opened it', async () => {
  const service = start()
  const stream = service.openConsole!({ virtualMachine: 'web' }, as('ada')) as AsyncGenerator<{
    readonly console: string
  }>

  const { console } = (await stream.next()).value
  const input = Buffer.from('ls')
  expect(await service.writeConsole!({ console, input }, as('ada'))).toEqual({})
  await expect(service.writeConsole!({ console, input }, as('bob'))).rejects.toThrow(
    'session is closed',
  )

  const much = Buffer.alloc(65_537)
  await expect(service.writeConsole!({ console, input: much }, as('ada'))).rejects.toThrow('65537')
  await stream.return(undefined)
  await expect(service.writeConsole!({ console, input }, as('ada'))).rejects.toThrow(
    'session is closed',
  )
})

it.each<[string, Status]>([
  ['the console is available only while it is running', { phase: 'Stopped' }],
  ['VM "web" is run by KubeVirt', { engine: { name: 'KubeVirt', node: 'n1' } as never }],
])('opening a VM console is refused with the error: %s', async (why, status) => {
  change(status)
  const stream = start().openConsole!({ virtualMachine: 'web' }, as('ada'))
  await expect(read(stream as never)).rejects.toThrow(why)
  expect(opened).toEqual([])
})

it.each(['Starting', 'Running', 'Unknown'] as const)(
  'SSH to a VM in phase %s fails with "node-disconnected" if the VM\'s node is not connected',
  async (phase) => {
    change({ phase })
    const stream = start().openSsh!({ virtualMachine: 'web' }, as('ada'))
    await expect(read(stream as never)).rejects.toMatchObject({ reason: 'node-disconnected' })
  },
)

it("routes SSH to a KubeVirt VM through its node's agent", async () => {
  change({ engine: { name: 'KubeVirt', node: 'n1' } as never })
  const stream = start().openSsh!({ virtualMachine: 'web' }, as('ada'))
  await expect(read(stream as never)).rejects.toMatchObject({ reason: 'node-disconnected' })
})
