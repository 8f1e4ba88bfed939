/** Connects the browser to a VM's serial console, with the same two calls as the CLI. */
import { follow, openConsole } from '@keelson/shared/web'
import { createInputSender, describeFailure, fromBase64 } from './relay.ts'

/** The terminal that displays a VM's console. */
export interface Tty {
  write(output: Uint8Array): void
}

/** An open console. */
export interface SerialSession {
  /** Types; what comes while the last is on its way goes together, and in order. */
  type(text: string): void
  /** Resolves to a sentence that explains why the console closed; empty if the user left. */
  readonly over: Promise<string>
  leave(): void
}

/** Attaches to a VM's console. Calls `onOpen` once input is accepted. */
export function openSerialSession(
  virtualMachine: string,
  tty: Tty,
  onOpen: () => void,
): SerialSession {
  const abort = new AbortController()
  const { signal } = abort
  const input = createInputSender(signal)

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
