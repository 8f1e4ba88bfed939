/**
 * Relays serial consoles and VNC displays between nodes and clients. Their data passes through
 * memory and is never stored or logged.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type {
  ConsoleInput,
  ConsoleOutput,
  CoordinatorMessage,
  SshTarget,
} from '@keelson/shared/model'
import type { AgentLink } from './session.ts'

/** The serial port, the VNC server or the SSH port. */
export type ConsoleKind = 'serial' | 'display' | SshTarget

export interface Console {
  /** Types into it. */
  write(data: Uint8Array): void
  /** The VM's console output until the VM stops; throws the cause if the console ends earlier. */
  output(signal: AbortSignal): AsyncIterable<Uint8Array>
  /** Releases it; `output` does this when it ends. */
  close(): void
}

/** One session of a node; consoles do not carry over to the next. */
type Link = Pick<AgentLink, 'node'>

/** Consoles under way. */
export interface Consoles {
  /** Opens a VM's console on that session's node. */
  open(
    link: Link,
    vmUid: string,
    send: (message: CoordinatorMessage) => void,
    kind?: ConsoleKind,
  ): Console
  /** Handles console output from a node. */
  said(link: Link, output: ConsoleOutput): void
  /** Closes the consoles of a session that has ended. */
  lost(link: Link): void
}

/** Older unread output is dropped. Flow control keeps a display below this. */
const MOST_UNREAD_BYTES = 1 << 20
const ACKNOWLEDGE_BYTES = 128 * 1024

interface Opened {
  readonly link: Link
  readonly unread: Uint8Array[]
  unreadBytes: number
  /** Why it is over; undefined while it is not. */
  over: 'Stopped' | KeelsonError | undefined
  wake: () => void
}

/** No console is open. */
export function createConsoles(): Consoles {
  const all = new Map<number, Opened>()
  let last = 0

  function keep(console: Opened, data: Uint8Array): void {
    console.unread.push(data)
    console.unreadBytes += data.length

    while (console.unreadBytes > MOST_UNREAD_BYTES) {
      console.unreadBytes -= console.unread.shift()?.length ?? 0
    }
  }

  return {
    open(link, machineUid, send, kind = 'serial') {
      const id = ++last
      const own: Opened = {
        link,
        unread: [],
        unreadBytes: 0,
        over: undefined,
        wake: () => undefined,
      }

      all.set(id, own)

      const tell = (rest: Partial<ConsoleInput> = {}) => {
        const nothing = { data: new Uint8Array(), closes: false }
        const display = kind === 'display' && { display: true }
        const ssh = typeof kind === 'object' && { ssh: kind }
        send({ type: 'console', id, machineUid, ...nothing, ...display, ...ssh, ...rest })
      }

      let readBytes = 0

      const acknowledge = (bytes: number) => {
        readBytes += bytes
        if (readBytes < ACKNOWLEDGE_BYTES || own.over) return

        tell({ acknowledgedBytes: readBytes })
        readBytes = 0
      }

      const close = () => {
        if (all.delete(id) && !own.over) tell({ closes: true })
      }

      tell()
      return {
        write: (data) => tell({ data }),
        close,
        async *output(signal) {
          const wake = () => own.wake()
          signal.addEventListener('abort', wake)

          try {
            while (!signal.aborted) {
              const next = own.unread.shift()
              own.unreadBytes -= next?.length ?? 0
              if (next && kind !== 'serial') acknowledge(next.length)
              if (next) yield next
              else if (own.over === 'Stopped') return
              else if (own.over) throw own.over
              else await new Promise<void>((resolve) => (own.wake = resolve))
            }
          } finally {
            signal.removeEventListener('abort', wake)
            close()
          }
        },
      }
    },
    said(link, { data, ended, id, stopped }) {
      const console = all.get(id)
      if (console?.link !== link) return
      if (data.length > 0) keep(console, data)
      if (ended !== '') console.over ??= stopped ? 'Stopped' : new KeelsonError('ABORTED', ended)

      console.wake()
    },
    lost(link) {
      for (const console of all.values()) {
        if (console.link === link) {
          // Tenants also see this message, so it must not name the node.
          const why = "the VM's node has disconnected"
          console.over ??= new KeelsonError('UNAVAILABLE', why)
          console.wake()
        }
      }
    },
  }
}
