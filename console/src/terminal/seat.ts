/** A serial console on its way to a page: the two calls that the command line makes, too. */
import { ask, follow, openConsole, Refusal, writeConsole } from '@keelson/shared/web'

/** What takes the place of the machine's own terminal. */
export interface Tty {
  write(output: Uint8Array): void
}

/** An open console. */
export interface Seat {
  /** Types; what comes while the last is on its way goes together, and in order. */
  type(text: string): void
  /** Resolves to why it is over, in a sentence; empty if somebody here left. */
  readonly over: Promise<string>
  leave(): void
}

const fromBase64 = (text: string) => Uint8Array.from(atob(text), (one) => one.charCodeAt(0))
const toBase64 = (text: string) =>
  btoa(Array.from(new TextEncoder().encode(text), (one) => String.fromCharCode(one)).join(''))

/** Sits down at a machine; `onOpen` tells that its keys arrive. */
export function sitDown(virtualMachine: string, tty: Tty, onOpen: () => void): Seat {
  const abort = new AbortController()
  const { signal } = abort
  let console = ''
  let waiting = ''
  let isTyping = false

  async function listen(): Promise<string> {
    try {
      const said = follow(openConsole, { virtualMachine }, signal, () => undefined)
      for await (const { console: id, output } of said) {
        if (output !== '') tty.write(fromBase64(output))
        if (id === '') continue
        console = id
        onOpen()
        void send()
      }
      return 'The VM has stopped.'
    } catch (error) {
      if (signal.aborted) return ''
      return error instanceof Refusal ? sentence(error.message) : 'The connection was lost.'
    } finally {
      abort.abort()
    }
  }

  async function send(): Promise<void> {
    if (isTyping || console === '') return
    isTyping = true
    try {
      while (waiting !== '') {
        const input = toBase64(waiting)
        waiting = ''
        await ask(writeConsole, { console, input }, signal)
      }
    } catch {
      // Why it is over is heard where the machine is listened to.
    } finally {
      isTyping = false
    }
  }

  return {
    type(text) {
      waiting += text
      void send()
    },
    over: listen(),
    leave: () => abort.abort(),
  }
}

const sentence = (text: string) => `${text.charAt(0).toUpperCase()}${text.slice(1)}.`
