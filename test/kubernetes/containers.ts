/** Runs a pod's containers as local processes, and restarts them like a kubelet. */
import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { openSync } from 'node:fs'

/** What a container is started with. */
export interface Command {
  readonly program: string
  readonly args: readonly string[]
  readonly environment: Readonly<Record<string, string>>
  /** File for what it says. */
  readonly log: string
}

export interface Container {
  /** `kill -9`; a moment later it runs again. */
  kill(): Promise<void>
  /** Ends it for good. */
  stop(): Promise<void>
}

/** Long enough for others to notice that it was away. */
const PAUSE_MS = 200

export function startContainer({ args, environment, log, program }: Command): Container {
  const output = openSync(log, 'a')
  const env = { PATH: process.env.PATH, ...environment }
  let pause: NodeJS.Timeout | undefined
  let isStopped = false
  let child: ChildProcess

  function begin(): void {
    child = spawn(program, args, { env, stdio: ['ignore', output, output] })
    child.once('exit', () => {
      if (!isStopped) pause = setTimeout(begin, PAUSE_MS)
    })
  }

  async function end(signal: NodeJS.Signals): Promise<void> {
    if (child.exitCode !== null || child.signalCode !== null) return

    const ended = once(child, 'exit')
    child.kill(signal)
    await ended
  }

  begin()
  process.once('exit', () => child.kill('SIGKILL'))
  return {
    kill: () => end('SIGKILL'),
    async stop() {
      isStopped = true
      clearTimeout(pause)
      await end('SIGTERM')
    },
  }
}
