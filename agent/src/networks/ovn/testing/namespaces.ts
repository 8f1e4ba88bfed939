/** Creates network namespaces for tests, each kept alive by a sleeping process. */
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { promisify } from 'node:util'
import { toolPath } from '@keelson/shared/exec'

const runAside = promisify(execFile)

/** What tools of tests are started with. */
export const toolEnvironment = { ...process.env, PATH: toolPath() }

/** A network namespace. */
export interface Namespace {
  /** A process in it. */
  readonly pid: number
  /** Runs a tool there; returns what it prints. */
  run(file: string, ...args: readonly string[]): Promise<string>
  /** Starts a tool there that goes on until the namespace is stopped. */
  serve(file: string, ...args: readonly string[]): void
  stop(): Promise<void>
}

/** A namespace where only "lo" is up. */
export async function createNamespace(): Promise<Namespace> {
  const script = 'ip link set lo up; echo; exec sleep 3600'
  const holder = spawn('unshare', ['--net', 'sh', '-c', script], {
    env: toolEnvironment,
    stdio: ['ignore', 'pipe', 'ignore'],
  })

  await once(holder.stdout!, 'data')

  const processes: ChildProcess[] = [holder]
  const inside = ['--net', `--target=${holder.pid}`]
  return {
    pid: holder.pid!,
    async run(file, ...args) {
      const options = { env: toolEnvironment }
      return (await runAside('nsenter', [...inside, file, ...args], options)).stdout
    },
    serve(file, ...args) {
      const options = { env: toolEnvironment, stdio: 'ignore' } as const
      processes.push(spawn('nsenter', [...inside, file, ...args], options))
    },
    async stop() {
      await Promise.all(processes.map(endProcess))
    },
  }
}

/** As `kill -9`; returns when it has ended. */
export async function endProcess(child: ChildProcess): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return

  const ended = once(child, 'exit')
  child.kill('SIGKILL')
  await ended
}
