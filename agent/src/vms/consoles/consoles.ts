/**
 * QEMU has a socket for the serial console of each machine, and speaks to one at a time: who opens
 * a console ends whoever had it before.
 */
import { createConnection, type Socket } from 'node:net'
import { join } from 'node:path'
import type { ConsoleInput, ConsoleOutput } from '@keelson/shared/model'

/** Tells what a console says; resolves when there is room for more. */
export type Tell = (output: ConsoleOutput) => Promise<void>

/** The consoles of a host. */
export interface Consoles {
  /** Opens a console, types into it, or closes it. */
  take(input: ConsoleInput, tell: Tell): void
  /** Nobody listens any more. */
  closeAll(): void
}

interface Open {
  readonly id: number
  readonly socket: Socket
  end(why: keyof typeof WHY_OVER): void
}

/** Largest part of what a console says that goes in one message. */
const MOST_BYTES = 16_384
/** Why a console is over, as people read it. */
export const WHY_OVER = {
  none: 'the VM has no console; check that it is running',
  stopped: 'the VM has stopped',
  taken: 'another client has taken over this console',
  closed: 'the console was closed',
  disconnected: 'the console client has disconnected',
} as const

/** Consoles of which the sockets are in `directory`, as "<uid>.console". */
export function openConsoles(directory: string): Consoles {
  const open = new Map<string, Open>()
  /** Largest id that was opened: what is typed into a console that is over opens no other. */
  let newest = 0

  function start({ id, machineUid }: ConsoleInput, tell: Tell): Open {
    open.get(machineUid)?.end('taken')
    // A uid of the document: never a path.
    const path = join(directory, `${machineUid.replaceAll('/', '')}.console`)
    const socket = createConnection({ path })
    let isOver = false
    const end = (why: keyof typeof WHY_OVER) => {
      if (isOver) return
      isOver = true
      if (open.get(machineUid)?.id === id) open.delete(machineUid)
      socket.destroy()
      const stopped = why === 'stopped' && { stopped: true }
      void tell({ id, data: new Uint8Array(), ended: WHY_OVER[why], ...stopped }).catch(
        () => undefined,
      )
    }
    socket.on('data', (data) => {
      // A machine that prints without end has to wait, not the reports of its host.
      socket.pause()
      void tellAll(id, data, tell).then(
        () => socket.resume(),
        () => end('stopped'),
      )
    })
    socket.on('error', () => end('none'))
    socket.on('close', () => end('stopped'))
    const opened = { id, socket, end }
    open.set(machineUid, opened)
    return opened
  }

  return {
    take(input, tell) {
      const known = open.get(input.machineUid)
      if (input.closes) {
        if (known?.id === input.id) known.end('closed')
        return
      }
      if (known?.id !== input.id && input.id <= newest) return
      newest = Math.max(newest, input.id)
      const console = known?.id === input.id ? known : start(input, tell)
      if (input.data.length > 0) console.socket.write(input.data)
    },
    closeAll() {
      for (const { end } of [...open.values()]) end('disconnected')
      newest = 0
    },
  }
}

async function tellAll(id: number, data: Uint8Array, tell: Tell): Promise<void> {
  for (let from = 0; from < data.length; from += MOST_BYTES)
    await tell({ id, data: data.subarray(from, from + MOST_BYTES), ended: '' })
}
