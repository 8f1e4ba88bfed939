/** Starts, reconfigures and stops the node's BIRD. A restarted agent finds it by its socket. */
import { existsSync } from 'node:fs'
import { mkdir, rename, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { sleep, systemClock } from '@keelson/shared/runtime'
import { sessionName } from './config.ts'
import { askBird } from './control.ts'

/** The state of a BGP session. */
export interface Session {
  readonly isEstablished: boolean
  /** BIRD's last error, such as "Socket: Connection refused"; empty if it has none. */
  readonly error: string
  /** BIRD waits for an address on the peer's subnet, and sends nothing. */
  readonly lacksAddress?: boolean
  readonly isBfdDown?: boolean
}

/** A node's BIRD instance. */
export interface Bird {
  /** Runs BIRD with this configuration, and returns its sessions by protocol name. */
  ensure(config: string, signal: AbortSignal): Promise<ReadonlyMap<string, Session>>
  /** Closes the sessions, which withdraws the routes, and deletes the files. */
  remove(signal: AbortSignal): Promise<void>
}

interface BirdOptions {
  /** For the configuration, the socket and the PID file. */
  readonly directory: string
  readonly runner: CommandRunner
}

const START_MS = 30_000
const STOP_MS = 30_000
const POLL_MS = 50
/** A line of "show protocols": name, type, table, state, since, BGP state and last error. */
const SESSION_LINE = /^(\w+) +BGP +\S+ +\w+ +[\d:.-]+(?: [\d:.]+)? *(\w*) *(.*?) *$/
const BFD_PROTOCOL = /^\w+ +BFD +\S+ +up /
/** A line of "show bfd sessions" begins with the peer, the interface and the state. */
const BFD_DOWN_LINE = /^(\S+) +\S+ +(?:AdminDown|Down|Init) /

/** Manages the node's BIRD, without starting it yet. */
export function createBird({ directory, runner }: BirdOptions): Bird {
  const configFile = join(directory, 'bird.conf')
  const socket = join(directory, 'bird.sock')

  /** Undefined until this agent has had BIRD load a configuration. */
  let loaded: string | undefined

  async function load(config: string, signal: AbortSignal): Promise<void> {
    loaded = undefined

    // Only root may read the passwords.
    await mkdir(directory, { recursive: true, mode: 0o700 })
    await writeFile(`${configFile}.new`, config, { mode: 0o600 })
    await rename(`${configFile}.new`, configFile)

    // BIRD keeps the sessions whose settings have not changed.
    const isRunning = (await askBird(socket, 'configure', signal)) !== undefined
    if (!isRunning) {
      const args = ['-c', configFile, '-s', socket, '-P', join(directory, 'bird.pid')]
      await runner.run({ file: 'bird', args, timeoutMs: START_MS, signal })
    }

    loaded = config
  }

  return {
    async ensure(config, signal) {
      const showProtocols = (): ReturnType<typeof askBird> =>
        askBird(socket, 'show protocols', signal)

      let lines = config === loaded ? await showProtocols() : undefined
      if (!lines) {
        await load(config, signal)
        lines = await showProtocols()
      }

      if (!lines) {
        throw new KeelsonError('UNAVAILABLE', 'BIRD has exited: see journalctl -t keelson-bird')
      }

      const hasBfd = lines.some((line) => BFD_PROTOCOL.test(line))
      return parseSessions(
        lines,
        (hasBfd && (await askBird(socket, 'show bfd sessions', signal))) || [],
      )
    },

    async remove(signal) {
      loaded = undefined

      // BIRD deletes its socket when it exits, which must not hit that of a successor.
      let isRunning = (await askBird(socket, 'down', signal)) !== undefined
      for (let waitedMs = 0; isRunning && waitedMs < STOP_MS; waitedMs += POLL_MS) {
        await sleep(systemClock, POLL_MS, signal)
        isRunning = existsSync(socket)
      }

      await rm(directory, { recursive: true, force: true })
    },
  }
}

function parseSessions(
  lines: readonly string[],
  bfdLines: readonly string[],
): ReadonlyMap<string, Session> {
  const withoutBfd = bfdLines
    .flatMap((line) => BFD_DOWN_LINE.exec(line)?.[1] ?? [])
    .map(sessionName)

  const sessions = new Map<string, Session>()
  for (const line of lines) {
    const [, name, state, error = ''] = SESSION_LINE.exec(line) ?? []
    if (!name) continue

    sessions.set(name, {
      isEstablished: state === 'Established',
      error,
      lacksAddress: state === 'Idle' && /^$|Neighbor lost|Link down/.test(error),
      isBfdDown: withoutBfd.includes(name),
    })
  }

  return sessions
}
