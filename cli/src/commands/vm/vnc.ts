/** `keelson vm vnc`: serve a VM's display to a local VNC viewer. */
import { once } from 'node:events'
import { createServer, type ListenOptions, type Server, type Socket } from 'node:net'
import { resolve } from 'node:path'
import { ConsoleServiceService } from '@keelson/shared/api'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { MAX_CONSOLE_INPUT_BYTES } from '@keelson/shared/model'
import type { Client } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, streamEnd, text, wholeNumber } from '../../verb/index.ts'
import { waitForStart } from './wait.ts'

/** `vm vnc`. */
export const vnc = defineVerb({
  name: 'vnc',
  summary: "serve a VM's display to a local VNC viewer",
  description:
    'Listens on 127.0.0.1 until interrupted. Every local user can connect to the port, so use ' +
    '--socket on a shared computer. A new connection replaces the current one. Reconnect the ' +
    'viewer after a live migration.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {
    port: wholeNumber('port', 'TCP port to listen on (default: any free port)', [1, 65_535]),
    socket: text('file', 'listen on a Unix socket that only you can open'),
  },
  examples: ['vm vnc web', 'vm vnc web --port 5901', 'vm vnc web --socket web.vnc'],
  async run({ args: { name }, flags: { port, socket }, session }) {
    if (port && socket) throw usageError('use either --port or --socket')

    const { progress, terminal } = session
    await waitForStart(session, name)

    const client = await session.client()
    const signal = AbortSignal.any([terminal.signal, streamEnd(session)])
    await checkDisplay(client, name, signal).catch((error: unknown) => {
      const hasTimedOut = signal.aborted && !terminal.signal.aborted
      if (!hasTimedOut) throw error

      throw new KeelsonError('DEADLINE_EXCEEDED', `timed out opening the display of VM "${name}"`)
    })

    const server = createServer({ noDelay: true }, (viewer) => {
      progress.note('A viewer has connected.')
      void relay(client, name, viewer, signal).then((reason) => progress.note(reason))
    })

    try {
      const address = await listen(
        server,
        socket
          ? { path: resolve(terminal.directory, socket) }
          : { host: '127.0.0.1', port: port ?? 0 },
      )

      await session.print(outcomeView(`vm/${name}`, `is available at ${address}`, { address }))
      progress.note('Connect a VNC viewer; press Ctrl-C to stop.')
      if (!signal.aborted) await once(signal, 'abort')
    } finally {
      server.close()
    }
  },
})

/** Reports a refusal before a viewer connects. The dry run leaves the current viewer connected. */
async function checkDisplay(
  client: Client,
  virtualMachine: string,
  signal: AbortSignal,
): Promise<void> {
  const request = { virtualMachine, dryRun: true }
  for await (const _ of client.stream(ConsoleServiceService.openDisplay, request, signal)) return
}

/** Resolves to the address to give a viewer. */
async function listen(server: Server, options: ListenOptions): Promise<string> {
  const umask = process.umask(0o177)
  try {
    await once(server.listen(options), 'listening')
  } catch (cause) {
    throw new KeelsonError('UNKNOWN', 'cannot listen for VNC viewers', { cause })
  } finally {
    process.umask(umask)
  }

  const address = server.address()
  return typeof address === 'string' ? address : `vnc://127.0.0.1:${address?.port}`
}

/** Relays one VNC session. Resolves to the reason why it has ended. */
async function relay(
  client: Client,
  virtualMachine: string,
  viewer: Socket,
  stop: AbortSignal,
): Promise<string> {
  const closed = new AbortController()
  const signal = AbortSignal.any([closed.signal, stop])
  viewer.on('error', () => closed.abort()).on('close', () => closed.abort())

  const sendInput = async (console: string) => {
    for await (const input of viewer) {
      for (let from = 0; from < input.length; from += MAX_CONSOLE_INPUT_BYTES) {
        await client.call(ConsoleServiceService.writeConsole, {
          console,
          input: input.subarray(from, from + MAX_CONSOLE_INPUT_BYTES),
        })
      }
    }
  }

  try {
    const stream = client.stream(ConsoleServiceService.openDisplay, { virtualMachine }, signal)
    for await (const { console, migrated, output } of stream) {
      if (migrated) return `VM ${virtualMachine} has migrated; reconnect the viewer.`
      if (console !== '') sendInput(console).catch(() => closed.abort())
      if (!viewer.write(output)) await once(viewer, 'drain', { signal })
    }

    return `VM ${virtualMachine} has closed the display.`
  } catch (error) {
    return signal.aborted ? 'The viewer has disconnected.' : `Disconnected: ${errorChain(error)}`
  } finally {
    viewer.destroy()
  }
}
