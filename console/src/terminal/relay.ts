/**
 * Sends the user's input to a VM's serial console or VNC display in order, and describes connection
 * failures.
 */
import { MAX_CONSOLE_INPUT_BYTES } from '@keelson/shared/model'
import { ApiCallError, callApi, writeConsole } from '@keelson/shared/web'

/** Sends input in order. */
export interface InputSender {
  /** Starts sending, to the console with this ID. */
  open(console: string): void
  /** Queues a copy of `bytes`. */
  write(bytes: Uint8Array): void
}

/** Keeps one WriteConsole call in flight, because concurrent calls could overtake each other. */
export function createInputSender(signal: AbortSignal): InputSender {
  let console = ''
  let queued = ''
  let isSending = false

  async function send(): Promise<void> {
    if (isSending || console === '') return

    isSending = true

    try {
      while (queued !== '') {
        const input = btoa(queued.slice(0, MAX_CONSOLE_INPUT_BYTES))
        queued = queued.slice(MAX_CONSOLE_INPUT_BYTES)
        await callApi(writeConsole, { console, input }, signal)
      }
    } catch {
      // The output stream reports why the console has closed.
    } finally {
      isSending = false
    }
  }

  return {
    open(id) {
      console = id
      void send()
    },
    write(bytes) {
      for (const byte of bytes) queued += String.fromCharCode(byte)
      void send()
    },
  }
}

/** Decodes a `bytes` field of a JSON response. */
export function fromBase64(text: string): Uint8Array<ArrayBuffer> {
  return Uint8Array.from(atob(text), (character) => character.charCodeAt(0))
}

/** A sentence for the dialog's status line. */
export function describeFailure(error: unknown): string {
  if (!(error instanceof ApiCallError)) return 'The connection was lost.'
  return `${error.message.charAt(0).toUpperCase()}${error.message.slice(1)}.`
}
