/**
 * Chooses the next server to call, as Happy Eyeballs does (RFC 8305): if one is slow to connect,
 * the next connection starts beside it. Only connections race. A call goes to one server at a time.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Connection } from './channel.ts'

/** How long a server may connect alone. A TLS handshake in a datacenter takes far less. */
const HEAD_START_MS = 100

/** A finished connection attempt. */
export interface ConnectionAttempt {
  readonly connection: Connection
  /** Rejects if the server could not be reached. */
  readonly outcome: Promise<void>
}

interface Runner {
  readonly finished: Promise<ConnectionAttempt>
  headStart?: Promise<undefined>
}

/**
 * Returns a function that waits for the first of some candidates to connect or fail. Each server
 * gets one attempt, however often it is a candidate.
 */
export function createConnectionRace(
  connect: (connection: Connection) => Promise<void>,
): (candidates: readonly Connection[]) => Promise<ConnectionAttempt> {
  const runners = new Map<Connection, Runner>()

  function start(connection: Connection): Runner {
    const outcome = connect(connection)
    const attempt = (): ConnectionAttempt => ({ connection, outcome })
    const runner = { finished: outcome.then(attempt, attempt) }

    runners.set(connection, runner)
    return runner
  }

  return async (candidates) => {
    const running: Promise<ConnectionAttempt>[] = []

    for (const connection of candidates) {
      const runner = runners.get(connection) ?? start(connection)
      running.push(runner.finished)
      if (running.length === candidates.length) break

      runner.headStart ??= delay(HEAD_START_MS, undefined, { ref: false })

      const winner = await Promise.race([...running, runner.headStart])
      if (winner) return winner
    }

    return Promise.race(running)
  }
}
