/** A serial console on its way to a page: the two calls that the command line makes, too. */
import { follow, openConsole } from '@keelson/shared/web'
import { createInput, describeFailure, fromBase64 } from './relay.ts'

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

/** Sits down at a machine; `onOpen` tells that its keys arrive. */
export function sitDown(virtualMachine: string, tty: Tty, onOpen: () => void): Seat {
  const abort = new AbortController()
  const { signal } = abort
  const input = createInput(signal)

  async function listen(): Promise<string> {
    try {
      const said = follow(openConsole, { virtualMachine }, signal, () => undefined)
      for await (const { console: id, output } of said) {
        if (output !== '') tty.write(fromBase64(output))
        if (id === '') continue
        input.open(id)
        onOpen()
      }
      return 'The VM has stopped.'
    } catch (error) {
      return signal.aborted ? '' : describeFailure(error)
    } finally {
      abort.abort()
    }
  }

  return {
    type: (text) => input.write(new TextEncoder().encode(text)),
    over: listen(),
    leave: () => abort.abort(),
  }
}
