/** Runs steps on a server: locking, scripts and retries. */
import { PassThrough } from 'node:stream'
import { errorChain, isCode, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { attempts } from '@keelson/shared/runtime'
import { duration } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'

/** Any server on which a step can run. */
export interface NamedHost {
  readonly name: string
  readonly host: RemoteHost
}

/** Announces a step on the named server. */
export type StepListener = (server: string, text: string) => void

const PATIENCE_MS = 900_000
const RETRY_MS = 1_000
/** The lock of a killed command is released within moments. */
const LOCK_WAIT_SECONDS = 5
/** A script outlives a killed command. It holds this lock, for which the next command waits. */
const STEP_LOCK = '/run/keelson-step.lock'
const PREAMBLE = `set -e; umask 022; PATH=$PATH:/usr/sbin:/sbin; exec 8>${STEP_LOCK}; flock -s 8`

/** Excludes other commands until the connection closes. Raises FAILED_PRECONDITION. */
export function lockServer(host: RemoteHost, name: string): Promise<void> {
  const script = `exec 9>/run/keelson-setup.lock
    if flock -w ${LOCK_WAIT_SECONDS} 9; then flock ${STEP_LOCK} echo locked; exec cat
    else echo busy; fi`

  const busy = new KeelsonError(
    'FAILED_PRECONDITION',
    `another keelson command is changing ${name}`,
    {
      reason: 'in-use',
      details: [
        'wait for it; if its workstation is gone, end the process that holds /run/keelson-setup.lock',
      ],
    },
  )

  return new Promise((resolve, reject) => {
    function onLine(line: string): void {
      if (line === 'locked') resolve()
      if (line === 'busy') reject(busy)
    }

    host.run(script, { input: new PassThrough(), onLine }).catch(reject)
  })
}

/** Runs a script that stops at its first failure. Errors name the server, if it has a name. */
export function runOn(server: NamedHost | RemoteHost, script: string, input = ''): Promise<string> {
  if ('host' in server) return naming(server.name, runOn(server.host, script, input))
  return server.run(`${PREAMBLE}\n${script}`, { input })
}

/** Puts a server's name in front of the error of a step. */
export function naming<T>(name: string, step: Promise<T>): Promise<T> {
  return step.catch((error) => {
    const { code, details } = KeelsonError.from(error)
    throw new KeelsonError(code, `${name}: ${errorChain(error)}`, { details })
  })
}

/** Whether a server can open a TCP connection to an IP address. */
export async function canConnect(
  server: NamedHost,
  address: string,
  port: number,
): Promise<boolean> {
  const script = `! timeout 10 bash -c '</dev/tcp/${address}/${port}' || echo open`
  return (await runOn(server, script)) !== ''
}

/**
 * Repeats `attempt` while it returns nothing or its remote command fails. Raises DEADLINE_EXCEEDED
 * with the last failure; `what` continues "waiting for".
 */
export async function waitFor<T>(
  session: Session,
  what: string,
  attempt: () => Promise<T | undefined | false>,
): Promise<T> {
  const timeoutMs = session.givenTimeoutMs ?? PATIENCE_MS
  let details: readonly string[] = []
  for await (const _ of attempts(session.terminal, timeoutMs, RETRY_MS)) {
    try {
      const result = await attempt()
      if (result !== undefined && result !== false) return result
    } catch (error) {
      if (!isCode(error, 'UNKNOWN')) throw error

      details = KeelsonError.from(error).details
    }

    session.progress.show(`waiting for ${what}`)
  }

  const message = `gave up waiting for ${what} after ${duration(timeoutMs)}`
  throw new KeelsonError('DEADLINE_EXCEEDED', message, { details })
}

/** Like `Promise.all`, but no step is still running when it fails. */
export async function inParallel<T, R>(
  items: readonly T[],
  step: (item: T) => Promise<R>,
): Promise<R[]> {
  const steps = items.map(step)
  await Promise.allSettled(steps)
  return Promise.all(steps)
}
