/** Starts the project's programs in a directory of their own, looks at them, and stops them. */

import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import type { Socket } from 'node:net'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { parse } from 'yaml'

process.setMaxListeners(0)

const ROOT = fileURLToPath(new URL('../..', import.meta.url))
const LAST_WORDS_CHARACTERS = 400
const SLOW_POLL_INTERVAL_MS = 500

/** How to reach a coordinator. */
export interface Access {
  readonly server: string
  readonly authority: string
  readonly token: string
}

export interface Program {
  readonly pid: number
  /** User and system time so far, in seconds. */
  cpuSeconds(): Promise<number>
  /** The same of its first thread alone. */
  threadSeconds(): Promise<number>
  /** Resident memory in bytes. */
  residentBytes(): Promise<number>
  readonly running: boolean
  /** Sends the signal (SIGTERM unless told) and waits for the end. */
  stop(signal?: NodeJS.Signals): Promise<void>
  /** Lets the process sleep, as a machine that hangs does, or go on. */
  setPaused(paused: boolean): void
}

/** A directory that goes when its scope ends. */
export interface TemporaryDirectory extends AsyncDisposable {
  readonly path: string
}

/** Makes a directory for one test or measurement. */
export async function temporaryDirectory(): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(tmpdir(), 'keelson-test-'))
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) }
}

/** The path of a program in a checkout, or in a directory of installed programs. */
export function programPath(program: string, directory = ROOT): string {
  const launcher = resolve(directory, 'deploy/bin', program)
  return existsSync(launcher) ? launcher : resolve(directory, program)
}

/** Starts a program of this checkout, a TypeScript file, or what is at an absolute path. */
export function start(
  command: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Program {
  const script = command.endsWith('.ts')
  const child = spawn(
    script ? process.execPath : programPath(command),
    script ? [join(ROOT, command), ...args] : [...args],
    {
      env: { ...process.env, ...environment },
      stdio: ['ignore', 'ignore', process.env.TEST_LOG ? 'inherit' : 'pipe'],
    },
  )

  keepLastWords(child, command)
  return program(child)
}

/** Of the program that failed last: often the reason why something is waited for in vain. */
let lastFailure = ''

function keepLastWords(child: ChildProcess, command: string): void {
  let said = ''
  const errors = child.stderr as Socket | null
  errors?.unref().on('data', (chunk) => {
    said = `${said}${chunk}`.slice(-LAST_WORDS_CHARACTERS)
  })
  child.once('close', (code) => {
    if (!code) return

    const when = new Date().toISOString()
    lastFailure = `; at ${when} ${command} ended with ${code}: ${said.replaceAll('\n', ' ')}`
  })
}

function program(child: ChildProcess): Program {
  const pid = child.pid ?? 0
  // Whatever ends this process early, what it started does not live on.
  process.once('exit', () => child.kill('SIGKILL'))
  return {
    pid,
    get running() {
      return child.exitCode === null && child.signalCode === null
    },
    async cpuSeconds() {
      const fields = (await readFile(`/proc/${pid}/stat`, 'utf8')).split(') ')[1]?.split(' ') ?? []
      return (Number(fields[11]) + Number(fields[12])) / 100
    },
    threadSeconds: async () =>
      Number.parseInt(await readFile(`/proc/${pid}/task/${pid}/schedstat`, 'utf8'), 10) / 1e9,
    async residentBytes() {
      const status = await readFile(`/proc/${pid}/status`, 'utf8')
      return Number(/VmRSS:\s+(\d+)/.exec(status)?.[1]) * 1024
    },
    async stop(signal = 'SIGTERM') {
      if (child.exitCode !== null || child.signalCode !== null) return

      const ended = new Promise((resolve) => child.once('exit', resolve))
      child.kill(signal)
      await ended
    },
    setPaused: (paused) => void child.kill(paused ? 'SIGSTOP' : 'SIGCONT'),
  }
}

/** Reads the context a coordinator wrote; waits until it is there. */
export async function access(contextFile: string): Promise<Access> {
  const text = await until(`${contextFile} to appear`, () =>
    readFile(contextFile, 'utf8').catch(() => undefined),
  )

  const [context] = parse(text).contexts
  return { server: context.servers[0], authority: context.authority, token: context.token }
}

/** Asks again and again until there is an answer; fails after five minutes unless told. */
export async function until<T>(
  what: string,
  ask: () => Promise<T | undefined> | T | undefined,
  timeoutMs = 300_000,
  intervalMs = 20,
): Promise<T> {
  const deadline = Date.now() + timeoutMs
  for (;;) {
    const answer = await ask()
    if (answer !== undefined) return answer
    if (Date.now() > deadline) throw new Error(`waited ${timeoutMs} ms for ${what}${lastFailure}`)

    await delay(intervalMs)
  }
}

/** `until` for a check that starts a program, and would keep a CPU busy for the whole wait. */
export function untilSlowly<T>(what: string, ask: () => Promise<T | undefined>): Promise<T> {
  return until(what, ask, undefined, SLOW_POLL_INTERVAL_MS)
}
