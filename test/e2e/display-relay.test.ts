/** The agent's and the coordinator's halves of the display relay, joined directly. */
import { hash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { symlinkSync } from 'node:fs'
import { createServer } from 'node:net'
import { join } from 'node:path'
import { buffer } from 'node:stream/consumers'
import { expect, it } from 'vitest'
import { openConsoles } from '../../agent/src/vms/consoles/index.ts'
import { createConsoles } from '../../coordinator/src/nodes/dispatch/index.ts'
import { temporaryDirectory } from '../programs/index.ts'

function openDisplay(directory: string) {
  const agent = openConsoles(directory)
  const coordinator = createConsoles()
  const link = { node: 'n1' }
  let relayedBytes = 0
  const display = coordinator.open(
    link,
    'vm1',
    (message) => {
      if (message.type !== 'console') return

      agent.take(message, async (output) => {
        relayedBytes += output.data.length
        coordinator.said(link, output)
      })
    },
    'display',
  )

  return {
    display,
    output: display.output(new AbortController().signal),
    relayed: () => relayedBytes,
  }
}

it('the display relay loses no byte of a large frame when the client is slow', async () => {
  await using directory = await temporaryDirectory()
  const frame = randomBytes(4 << 20)
  await using qemu = createServer((socket) => socket.write(frame))
  await once(qemu.listen(join(directory.path, 'vm1.vnc')), 'listening')

  const { output, relayed } = openDisplay(directory.path)
  await expect.poll(relayed).toBeGreaterThanOrEqual(512 << 10)

  const chunks = []
  let read = 0
  for await (const chunk of output) {
    expect(relayed() - read).toBeLessThan(1 << 20)
    chunks.push(chunk)
    read += chunk.length
    if (read === frame.length) break

    await new Promise(setImmediate)
  }

  expect(hash('sha256', Buffer.concat(chunks))).toBe(hash('sha256', frame))
})

it('the display relay tells the user to restart a VM that has no VNC socket', async () => {
  await using directory = await temporaryDirectory()
  await expect(buffer(openDisplay(directory.path).output)).rejects.toThrow('restart it')
})

it('the display relay does not follow a link that QEMU has put in place of its socket', async () => {
  await using directory = await temporaryDirectory()
  const path = (name: string) => join(directory.path, name)
  await using other = createServer((socket) => socket.end('secret'))
  await once(other.listen(path('other.sock')), 'listening')
  symlinkSync(path('other.sock'), path('vnc.sock'))
  symlinkSync(path('vnc.sock'), path('vm1.vnc'))
  await expect(buffer(openDisplay(directory.path).output)).rejects.toThrow('no VNC display')
})

it("the display relay ends a session if the VM does not read the client's input", async () => {
  await using directory = await temporaryDirectory()
  await using qemu = createServer((socket) => socket.destroy())
  await once(qemu.listen(join(directory.path, 'vm1.vnc')), 'listening')

  const { display, output } = openDisplay(directory.path)
  display.write(new Uint8Array(17 << 20))
  await expect(buffer(output)).rejects.toThrow('16 MiB of input unread')
})
