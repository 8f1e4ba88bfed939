/** QEMU's machine protocol: one JSON object a line, over a socket that QEMU listens on. */
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as delay } from 'node:timers/promises'

/** Of connecting, 50 ms apart. */
const ATTEMPTS = 400

/** Runs one command of QEMU, and resolves to what it returns. */
export async function qmp(
  socketPath: string,
  execute: string,
  args: Readonly<Record<string, unknown>> = {},
): Promise<unknown> {
  const socket = await open(socketPath)
  try {
    socket.write(`${JSON.stringify({ execute: 'qmp_capabilities' })}\n`)
    socket.write(`${JSON.stringify({ execute, arguments: args, id: 'asked' })}\n`)

    for await (const line of createInterface({ input: socket })) {
      const message = JSON.parse(line)
      if (message.id !== 'asked') continue
      if (message.error) throw new Error(`QEMU refuses ${execute}: ${message.error.desc}`)
      return message.return
    }
  } finally {
    socket.destroy()
  }

  throw new Error(`QEMU ended during ${execute}`)
}

/** Connects; a QEMU that has just been started needs a moment until it listens. */
async function open(path: string): Promise<Socket> {
  for (let attempt = 1; ; attempt++) {
    const socket = connect(path)
    try {
      await once(socket, 'connect')
      return socket
    } catch (error) {
      if (attempt === ATTEMPTS) throw error

      await delay(50)
    }
  }
}

/** Runs a command of QEMU's monitor for people, and resolves to its text. */
export async function monitor(socketPath: string, line: string): Promise<string> {
  return String(await qmp(socketPath, 'human-monitor-command', { 'command-line': line }))
}
