/** Keeps a tool running and sends it one command after another, to avoid its startup cost. */
import { basename } from 'node:path'
import { KeelsonError } from '../errors/index.ts'
import { type Companion, describeProcessExit, startCompanion } from './companion.ts'

/** The output of one command. */
export interface InteractiveOutput {
  readonly stdout: string
  readonly stderr: string
}

export interface InteractiveCommand {
  /** What the tool reads. */
  readonly text: string
  /** Whether that is all of the answer. */
  readonly isWhole: (answer: InteractiveOutput) => boolean
  readonly timeoutMs: number
  readonly signal?: AbortSignal | undefined
}

/** A running tool that waits for commands. */
export interface InteractiveProcess {
  /**
   * Asks, when the last answer is there. Raises DEADLINE_EXCEEDED, the reason of the signal, or
   * UNAVAILABLE with its stderr as details if the tool ends; each is the end of the dialogue.
   */
  ask(question: InteractiveCommand): Promise<InteractiveOutput>
  /** False once the process has exited, or has reported an error outside a request. */
  isSound(): boolean
  /** Kills the tool; idempotent. */
  end(): void
}

/** Starts a tool. Raises FAILED_PRECONDITION when it is not installed. */
export async function startInteractiveProcess(tool: Companion): Promise<InteractiveProcess> {
  const child = await startCompanion(tool)
  const name = basename(tool.file)
  const said = { stdout: '', stderr: '' }
  let asking: { hear(): void; fail(error: unknown): void } | undefined
  let failure: KeelsonError | undefined
  for (const stream of ['stdout', 'stderr'] as const) {
    child[stream].setEncoding('utf8').on('data', (text: string) => {
      said[stream] += text
      asking?.hear()
    })
  }

  void describeProcessExit(child).then((how) => {
    const details = said.stderr.split('\n').filter((line) => line !== '')
    failure = new KeelsonError('UNAVAILABLE', `${name} ${how}`, { details })
    asking?.fail(failure)
  })

  const end = () => void child.kill('SIGKILL')

  return {
    async ask({ isWhole, signal, text, timeoutMs }) {
      signal?.throwIfAborted()
      if (failure) throw failure

      const { promise, reject: fail, resolve } = Promise.withResolvers<InteractiveOutput>()
      const late = `${name} did not answer within ${timeoutMs / 1_000} s`
      const timer = setTimeout(() => fail(new KeelsonError('DEADLINE_EXCEEDED', late)), timeoutMs)
      const onAbort = () => fail(signal?.reason)
      signal?.addEventListener('abort', onAbort)
      asking = {
        fail,
        hear() {
          if (!isWhole(said)) return

          resolve({ ...said })
          Object.assign(said, { stdout: '', stderr: '' })
        },
      }
      child.stdin.write(text)

      try {
        return await promise
      } catch (error) {
        end()
        throw error
      } finally {
        asking = undefined
        clearTimeout(timer)
        signal?.removeEventListener('abort', onAbort)
      }
    },
    isSound: () => failure === undefined && !child.killed && said.stderr === '',
    end,
  }
}
