/** Carries SSH connections over the session's console messages, with flow control. */
import { EventEmitter, once } from 'node:events'
import type { Socket } from 'node:net'
import { addAbortSignal } from 'node:stream'
import type { ConsoleInput, SshTarget } from '@keelson/shared/model'
import type { Consoles, SendConsoleOutput } from '../consoles/index.ts'
import type { DialSsh } from './dialer.ts'

interface Connection {
  readonly vmUid: string
  readonly closing: AbortController
  /** Emits "acknowledged". */
  readonly events: EventEmitter
  unacknowledgedBytes: number
  /** Absent while connecting. */
  socket?: Socket
}

const WINDOW_BYTES = 512 * 1024
const MAX_UNREAD_INPUT_BYTES = 16 * 2 ** 20
const MAX_PER_VM = 16
/** Each attempt runs a helper process. The coordinator retries attempts beyond this limit. */
const MAX_CONNECTING_PER_VM = 2
/** Detects a guest that was reset. */
const KEEPALIVE_MS = 15_000

/**
 * Wraps the VM consoles so that console messages with an `ssh` target are relayed to the guest's
 * SSH port. All other messages go to `consoles` unchanged.
 */
export function withSshRelay(
  consoles: Consoles,
  dial: DialSsh,
  onError: (error: unknown) => void,
): Consoles & { readonly hasSsh: true } {
  const connections = new Map<number, Connection>()
  /** The highest connection ID so far. IDs only increase, so a new connection has a higher ID. */
  let newestId = 0

  /**
   * Runs one relayed SSH connection: checks the VM's connection limits, connects to the guest, and
   * forwards its output. Always ends by telling the client why the connection has closed.
   */
  async function serve(
    { id, machineUid: vmUid }: ConsoleInput,
    target: SshTarget,
    send: SendConsoleOutput,
  ): Promise<void> {
    const endWithError = (reason: string): Promise<void> =>
      send({ id, data: new Uint8Array(), ended: reason, stopped: false })

    const endWithoutError = (reason: string): Promise<void> =>
      send({ id, data: new Uint8Array(), ended: reason, stopped: true })

    const others = [...connections.values()].filter((other) => other.vmUid === vmUid)
    if (others.length >= MAX_PER_VM) {
      return endWithError(`the VM has reached the limit of ${MAX_PER_VM} SSH connections`)
    }

    const stillConnecting = others.filter(({ socket }) => !socket)
    if (stillConnecting.length >= MAX_CONNECTING_PER_VM) {
      // Not an error, so that the client keeps waiting: the coordinator retries a connection that
      // ends cleanly before any output.
      return endWithoutError('too many SSH connections to the VM are being opened')
    }

    const closing = new AbortController()
    const connection: Connection = {
      vmUid,
      closing,
      events: new EventEmitter(),
      unacknowledgedBytes: 0,
    }

    connections.set(id, connection)

    try {
      await dial(target, closing.signal, (socket) =>
        forward(connection, socket, (data) => send({ id, data, ended: '' })),
      )
    } catch (error) {
      // An error after the guest has accepted, or after an abort, counts as an ordinary close.
      const hasFailedToConnect = !connection.socket && !closing.signal.aborted
      if (hasFailedToConnect) {
        onError(error)

        // Tenants read this message, so the cause goes only to the log.
        return endWithError("the node cannot connect to the VM's network; see the agent's log")
      }
    } finally {
      if (connections.get(id) === connection) connections.delete(id)
    }

    return endWithoutError('the connection was closed')
  }

  return {
    ...consoles,
    hasSsh: true,
    take(input, send) {
      if (!input.ssh) return consoles.take(input, send)

      if (input.id > newestId) {
        newestId = input.id

        // Sending fails only when the session has ended, which the client learns anyway.
        serve(input, input.ssh, send).catch(() => undefined)
      }

      const connection = connections.get(input.id)
      if (connection) receive(connection, input)
    },
    closeAll() {
      consoles.closeAll()
      for (const { closing } of connections.values()) closing.abort()
      connections.clear()
      newestId = 0
    },
  }
}

/**
 * Sends the guest's output to the client until the connection closes. Stops reading while a full
 * window of data is unacknowledged.
 */
async function forward(
  connection: Connection,
  socket: Socket,
  send: (data: Buffer) => Promise<void>,
): Promise<void> {
  const { signal } = connection.closing
  connection.socket = socket.setNoDelay().setKeepAlive(true, KEEPALIVE_MS)

  for await (const data of addAbortSignal(signal, socket)) {
    connection.unacknowledgedBytes += data.length
    await send(data)

    while (connection.unacknowledgedBytes >= WINDOW_BYTES) {
      await once(connection.events, 'acknowledged', { signal })
    }
  }
}

/**
 * Handles a client message: writes its data to the guest, and applies its acknowledgement. Closes
 * the connection if the client asks for that, or if the guest leaves too much input unread.
 */
function receive(
  connection: Connection,
  { acknowledgedBytes = 0, closes, data }: ConsoleInput,
): void {
  const { closing, events, socket } = connection
  if (data.length > 0 && socket?.writable) socket.write(data)

  connection.unacknowledgedBytes -= acknowledgedBytes
  events.emit('acknowledged')
  if (closes || (socket?.writableLength ?? 0) > MAX_UNREAD_INPUT_BYTES) closing.abort()
}
