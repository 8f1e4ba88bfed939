/** Connects stdin and stdout to the SSH port of a VM. */
import { ConsoleServiceService } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { formatDuration, MAX_CONSOLE_INPUT_BYTES } from '@keelson/shared/model'
import type { Session } from '../../verb/index.ts'

/** Long enough for a first boot with cloud-init, even in emulation. */
export const CONNECT_MS = 30 * 60_000
const NOTICE_MS = 5_000

/** Returns when either side closes. DEADLINE_EXCEEDED if the VM never answers. */
export async function relayStdio(session: Session, virtualMachine: string): Promise<void> {
  const { givenTimeoutMs: timeoutMs = CONNECT_MS, progress, terminal } = session
  const client = await session.client()
  const ended = new AbortController()
  const signal = AbortSignal.any([ended.signal, terminal.signal])
  const timers = [
    terminal.clock.after(NOTICE_MS, () =>
      progress.note(`Waiting for the SSH server of ${virtualMachine}…`),
    ),
    terminal.clock.after(timeoutMs, () => ended.abort(noAnswer(virtualMachine, timeoutMs))),
  ]
  function cancelTimers(): void {
    for (const timer of timers) timer.cancel()
  }

  async function sendInput(console: string): Promise<void> {
    try {
      for await (const data of terminal.keys?.(signal) ?? [])
        for (let from = 0; from < data.length; from += MAX_CONSOLE_INPUT_BYTES) {
          const input = Buffer.from(data.subarray(from, from + MAX_CONSOLE_INPUT_BYTES))
          await client.call(ConsoleServiceService.writeConsole, { console, input })
        }
      ended.abort()
    } catch (error) {
      // The output stream says why the connection is gone.
      if (!isCode(error, 'NOT_FOUND')) ended.abort(KeelsonError.from(error))
    }
  }

  try {
    const stream = client.stream(ConsoleServiceService.openSsh, { virtualMachine }, signal)
    for await (const { console, output } of stream) {
      terminal.stdout.write(output)
      if (console === '') continue
      cancelTimers()
      void sendInput(console)
    }
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    cancelTimers()
    ended.abort()
  }
  if (ended.signal.reason instanceof KeelsonError) throw ended.signal.reason
}

function noAnswer(name: string, timeoutMs: number): KeelsonError {
  return new KeelsonError(
    'DEADLINE_EXCEEDED',
    `VM "${name}" did not answer on port 22 within ${formatDuration(timeoutMs)}`,
    {
      details: [`check its boot messages, address and SSH server: keelson vm console ${name}`],
    },
  )
}
