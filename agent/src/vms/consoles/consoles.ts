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
  take(input: ConsoleInput, send: SendConsoleOutput): void
  /** Called when no client is listening any more. */
  closeAll(): void
  readonly hasDisplays: true
}

interface ConsoleSession {
  readonly id: number
  readonly socket: Socket
  end(why: keyof typeof CONSOLE_CLOSE_REASONS): void
  acknowledge(bytes: number): void
}

/** The limit for console output in one message. */
const MAX_MESSAGE_BYTES = 16_384
/** VNC cannot skip output, so the VM waits when its client is this far behind. */
const DISPLAY_WINDOW_BYTES = 512 * 1024
/**
 * How long a viewer waits for the VNC socket. The agent links it when it next inspects the VM, and
 * the source of a live migration can report the arrival before that.
 */
const DISPLAY_WAIT_MS = 5_000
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

/**
 * Returns the relay between remote clients and the VMs' serial console and VNC sockets, which are
 * "<uid>.console" and "<uid>.vnc" in `directory`.
 */
export function openConsoles(directory: string): Consoles {
  const sessions = new Map<string, ConsoleSession>()
  /** The highest ID opened so far. Late input for a closed console must not reopen it. */
  let newestId = 0

  /**
   * Connects to the VM's serial console or VNC socket, and forwards its output through `send`. A
   * client that is already attached to that socket is disconnected.
   */
  function openSession(input: ConsoleInput, send: SendConsoleOutput): ConsoleSession {
    const { display, id } = input
    const name = socketName(input)
    sessions.get(name)?.end('taken')

    const socket = connectToQemu(join(directory, name), display ? DISPLAY_WAIT_MS : 0)

    // Flow control for VNC: how much more output may be sent before the client acknowledges some.
    let windowBytes = display ? DISPLAY_WINDOW_BYTES : Number.POSITIVE_INFINITY
    let isSending = false
    let hasConnected = false
    let isClosed = false

    /** Closes the session, at most once, and tells the client why. */
    const end = (why: keyof typeof CONSOLE_CLOSE_REASONS) => {
      if (isClosed) return

      isClosed = true
      if (sessions.get(name)?.id === id) sessions.delete(name)

      socket.destroy()

      const stopped = why === 'stopped' && { stopped: true }
      void send({
        id,
        data: new Uint8Array(),
        ended: CONSOLE_CLOSE_REASONS[why],
        ...stopped,
      }).catch(() => undefined)
    }

    const resumeReadingIfAllowed = () => {
      if (!isSending && windowBytes > 0) socket.resume()
    }

    const acknowledge = (bytes: number) => {
      windowBytes += bytes
      resumeReadingIfAllowed()
    }

    socket.on('data', (data: Buffer) => {
      // A VM with endless output must be throttled, so that it does not delay the node's reports.
      socket.pause()
      isSending = true
      windowBytes -= data.length
      void sendInChunks(id, data, send).then(
        () => {
          isSending = false
          resumeReadingIfAllowed()
        },
        () => end('stopped'),
      )
    })
    socket.on('connect', () => (hasConnected = true))

    // An error before the connection is established means that the VM has no such socket. A later
    // error, as when QEMU exits with unread input, is followed by "close" and handled there.
    socket.on('error', () => {
      if (!hasConnected) end(display ? 'noDisplay' : 'none')
    })
    socket.on('close', () => end('stopped'))

    const opened = { id, socket, end, acknowledge }
    sessions.set(name, opened)
    return opened
  }

  return {
    hasDisplays: true,
    take(input, send) {
      const existing = sessions.get(socketName(input))
      if (input.closes) {
        if (existing?.id === input.id) existing.end('closed')
        return
      }

      // Session IDs only increase, so an old ID that is not open belongs to a closed session.
      const isForClosedSession = existing?.id !== input.id && input.id <= newestId
      if (isForClosedSession) return

      newestId = Math.max(newestId, input.id)

      const session = existing?.id === input.id ? existing : openSession(input, send)
      if (input.data.length > 0) session.socket.write(input.data)
      if (input.acknowledgedBytes) session.acknowledge(input.acknowledgedBytes)
      if (session.socket.writableLength > MAX_UNREAD_INPUT_BYTES) session.end('overrun')
    },
    closeAll() {
      for (const { end } of [...sessions.values()]) end('disconnected')
      newestId = 0
    },
  }
}

async function sendInChunks(id: number, data: Uint8Array, send: SendConsoleOutput): Promise<void> {
  for (let offset = 0; offset < data.length; offset += MAX_MESSAGE_BYTES) {
    await send({ id, data: data.subarray(offset, offset + MAX_MESSAGE_BYTES), ended: '' })
  }
}
