/**
 * Relays QEMU's serial console and VNC sockets. Each has one client at a time: a new one replaces
 * the current one.
 */
import type { Socket } from 'node:net'
import { join } from 'node:path'
import type { ConsoleInput, ConsoleOutput } from '@keelson/shared/model'
import { connectToQemu } from './connect.ts'

/** Sends console output; resolves when more can be sent. */
export type SendConsoleOutput = (output: ConsoleOutput) => Promise<void>

/** A node's VM consoles. */
export interface Consoles {
  /** Opens a console, types into it, or closes it. */
  take(input: ConsoleInput, tell: SendConsoleOutput): void
  /** Called when no client is listening any more. */
  closeAll(): void
  readonly hasDisplays: true
}

interface Open {
  readonly id: number
  readonly socket: Socket
  end(why: keyof typeof CONSOLE_CLOSE_REASONS): void
  acknowledge(bytes: number): void
}

/** Largest part of what a console says that goes in one message. */
const MOST_BYTES = 16_384
/** VNC cannot skip output, so the VM waits when its client is this far behind. */
const DISPLAY_WINDOW_BYTES = 512 * 1024
const MAX_UNREAD_INPUT_BYTES = 16 * 2 ** 20
/** Messages that explain why a console closed. */
export const CONSOLE_CLOSE_REASONS = {
  none: 'the VM has no console; check that it is running',
  noDisplay: 'the VM has no VNC display; if it was started before an upgrade, restart it',
  overrun: 'the VM has left more than 16 MiB of input unread',
  stopped: 'the VM has stopped',
  taken: 'another client has taken over this console',
  closed: 'the console was closed',
  disconnected: 'the console client has disconnected',
} as const

function socketName({ display, machineUid }: ConsoleInput): string {
  return `${machineUid.replaceAll('/', '')}.${display ? 'vnc' : 'console'}`
}

/** Relays the sockets "<uid>.console" and "<uid>.vnc" in `directory`. */
export function openConsoles(directory: string): Consoles {
  const open = new Map<string, Open>()
  /** Largest id that was opened: what is typed into a console that is over opens no other. */
  let newest = 0

  function start(input: ConsoleInput, tell: SendConsoleOutput): Open {
    const { display, id } = input
    const name = socketName(input)
    open.get(name)?.end('taken')

    const socket = connectToQemu(join(directory, name))
    let window = display ? DISPLAY_WINDOW_BYTES : Number.POSITIVE_INFINITY
    let isSending = false
    let hasConnected = false
    let isOver = false

    const end = (why: keyof typeof CONSOLE_CLOSE_REASONS) => {
      if (isOver) return

      isOver = true
      if (open.get(name)?.id === id) open.delete(name)

      socket.destroy()

      const stopped = why === 'stopped' && { stopped: true }
      void tell({
        id,
        data: new Uint8Array(),
        ended: CONSOLE_CLOSE_REASONS[why],
        ...stopped,
      }).catch(() => undefined)
    }

    const resume = () => {
      if (!isSending && window > 0) socket.resume()
    }

    const acknowledge = (bytes: number) => {
      window += bytes
      resume()
    }

    socket.on('data', (data) => {
      // A VM with endless output must be throttled, so that it does not delay the node's reports.
      socket.pause()
      isSending = true
      window -= data.length
      void tellAll(id, data, tell).then(
        () => {
          isSending = false
          resume()
        },
        () => end('stopped'),
      )
    })
    socket.on('connect', () => (hasConnected = true))

    // A QEMU that exits with unread input resets the connection; "close" follows.
    socket.on('error', () => hasConnected || end(display ? 'noDisplay' : 'none'))
    socket.on('close', () => end('stopped'))

    const opened = { id, socket, end, acknowledge }
    open.set(name, opened)
    return opened
  }

  return {
    hasDisplays: true,
    take(input, tell) {
      const known = open.get(socketName(input))
      if (input.closes) {
        if (known?.id === input.id) known.end('closed')
        return
      }

      if (known?.id !== input.id && input.id <= newest) return

      newest = Math.max(newest, input.id)

      const console = known?.id === input.id ? known : start(input, tell)
      if (input.data.length > 0) console.socket.write(input.data)
      if (input.acknowledgedBytes) console.acknowledge(input.acknowledgedBytes)
      if (console.socket.writableLength > MAX_UNREAD_INPUT_BYTES) console.end('overrun')
    },
    closeAll() {
      for (const { end } of [...open.values()]) end('disconnected')
      newest = 0
    },
  }
}

async function tellAll(id: number, data: Uint8Array, tell: SendConsoleOutput): Promise<void> {
  for (let from = 0; from < data.length; from += MOST_BYTES) {
    await tell({ id, data: data.subarray(from, from + MOST_BYTES), ended: '' })
  }
}
