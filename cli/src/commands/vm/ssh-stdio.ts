/** Connects stdin and stdout to the SSH port of a VM. */
import { ConsoleServiceService, VirtualMachineServiceService } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { formatDuration, MAX_CONSOLE_INPUT_BYTES } from '@keelson/shared/model'
import { backoffMs, sleep, systemRng } from '@keelson/shared/runtime'
import type { Session } from '../../verb/index.ts'

/** Long enough for a first boot with cloud-init, even in emulation. */
export const CONNECT_MS = 30 * 60_000
const NOTICE_MS = 5_000
const RETRY = { initialMs: 500, maximumMs: 10_000 }

/**
 * Returns when either side closes. Until the VM has answered, it waits through agent disconnections
 * and leader changes. DEADLINE_EXCEEDED if the VM never answers.
 */
export async function relayStdio(session: Session, virtualMachine: string): Promise<void> {
  const { givenTimeoutMs: timeoutMs = CONNECT_MS, progress, terminal } = session
  const client = await session.client()
  const ended = new AbortController()
  const signal = AbortSignal.any([ended.signal, terminal.signal])
  let hasAnswered = false

  /** What keeps the relay from trying the VM's port, if anything. */
  let obstacle: KeelsonError | undefined
  const deadline = terminal.clock.after(timeoutMs, () =>
    ended.abort(noAnswer(virtualMachine, timeoutMs, obstacle)),
  )

  async function sendInput(console: string): Promise<void> {
    try {
      for await (const data of terminal.keys?.(signal) ?? []) {
        for (let from = 0; from < data.length; from += MAX_CONSOLE_INPUT_BYTES) {
          const input = Buffer.from(data.subarray(from, from + MAX_CONSOLE_INPUT_BYTES))
          await client.call(ConsoleServiceService.writeConsole, { console, input })
        }
      }

      ended.abort()
    } catch (error) {
      // The output stream says why the connection is gone.
      if (!isCode(error, 'NOT_FOUND')) ended.abort(KeelsonError.from(error))
    }
  }

  async function connect(): Promise<void> {
    const notice = terminal.clock.after(NOTICE_MS, () => {
      obstacle = undefined
      progress.note(`Waiting for the SSH server of ${virtualMachine}…`)
    })

    try {
      const stream = client.stream(ConsoleServiceService.openSsh, { virtualMachine }, signal)
      for await (const { console, output } of stream) {
        terminal.stdout.write(output)
        if (console === '') continue

        hasAnswered = true
        notice.cancel()
        deadline.cancel()
        void sendInput(console)
      }
    } finally {
      notice.cancel()
    }
  }

  async function connectWithRetries(): Promise<void> {
    for (let failures = 1; ; failures++) {
      try {
        if (obstacle?.code === 'UNAVAILABLE') await reachLeader()
        return await connect()
      } catch (cause) {
        const error = KeelsonError.from(cause)
        if (hasAnswered || !isTransient(error)) throw error
        if (error.message !== obstacle?.message) progress.note(`Waiting: ${error.message}`)

        obstacle = error
      }

      await sleep(terminal.clock, backoffMs(failures, RETRY, systemRng), signal)
    }
  }

  async function reachLeader(): Promise<void> {
    await client.call(VirtualMachineServiceService.getVirtualMachine, { name: virtualMachine })
    obstacle = undefined
  }

  try {
    // A wrong server address must fail at once.
    await reachLeader()
    await connectWithRetries()
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    deadline.cancel()
    ended.abort()
  }

  if (ended.signal.reason instanceof KeelsonError) throw ended.signal.reason
}

function isTransient({ code, reason }: KeelsonError): boolean {
  return reason === 'node-disconnected' || code === 'UNAVAILABLE' || code === 'DEADLINE_EXCEEDED'
}

function noAnswer(
  name: string,
  timeoutMs: number,
  obstacle: KeelsonError | undefined,
): KeelsonError {
  if (obstacle) {
    return new KeelsonError(
      'DEADLINE_EXCEEDED',
      `cannot reach VM "${name}" within ${formatDuration(timeoutMs)}: ${obstacle.message}`,
      { details: [...obstacle.details, `see: keelson vm show ${name}`] },
    )
  }

  return new KeelsonError(
    'DEADLINE_EXCEEDED',
    `VM "${name}" did not answer on port 22 within ${formatDuration(timeoutMs)}`,
    {
      details: [`check its boot messages, address and SSH server: keelson vm console ${name}`],
    },
  )
}
