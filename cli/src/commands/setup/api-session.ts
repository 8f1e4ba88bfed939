/** Connects a setup to its cluster, with calls that outlast leader changes. */
import { KeelsonError } from '@keelson/shared/errors'
import { attempts, untilAnswered } from '@keelson/shared/runtime'
import { type Client, createClient } from '../../client/index.ts'
import { type Credentials, parseContexts } from '../../context/index.ts'
import { duration } from '../../output/index.ts'
import type { Server } from '../../servers/index.ts'
import type { Session } from '../../verb/index.ts'

const STEP_TIMEOUT_MS = 600_000
const CALL_TIMEOUT_MS = 60_000
const RETRY_MS = 2_000
const ADMIN_CONTEXT = '/var/lib/keelson/config.yaml'

/** The admin credentials that a coordinator has written, if one has started. */
export async function readCredentials(
  servers: readonly Server[],
): Promise<Credentials | undefined> {
  for (const { host } of servers) {
    const text = await host.run(`cat ${ADMIN_CONTEXT} || true`)
    if (text !== '') return (await parseContexts(text, ADMIN_CONTEXT)).contexts[0]
  }

  return undefined
}

/** A session for these credentials, whatever cluster the environment and the context select. */
export function sessionFor(
  session: Session,
  credentials: Credentials,
  cleanup: DisposableStack,
): Session {
  const { signal } = session.terminal
  const client = createClient(
    { ...credentials, warnings: [] },
    { timeoutMs: CALL_TIMEOUT_MS, signal },
  )

  cleanup.defer(() => client.close())
  return { ...withRetries(session, client), servers: async () => credentials.servers }
}

/** A session that repeats unanswered calls. All calls of a setup are safe to repeat. */
export function withRetries(session: Session, client: Client): Session {
  const timeoutMs = session.givenTimeoutMs ?? STEP_TIMEOUT_MS

  const call: Client['call'] = (method, request) =>
    untilAnswered(
      attempts(session.terminal, timeoutMs, RETRY_MS),
      () => client.call(method, request, Math.min(timeoutMs, CALL_TIMEOUT_MS)),
      () => session.progress.warn('the coordinators do not answer; trying again'),
    )

  return { ...session, timeoutMs, client: async () => ({ ...client, call }) }
}

/** Polls until `findProblem` returns an empty text. Raises DEADLINE_EXCEEDED with the last one. */
export async function untilResolved(
  { progress, terminal, timeoutMs }: Session,
  findProblem: () => Promise<string>,
): Promise<void> {
  let problem = ''
  for await (const _ of attempts(terminal, timeoutMs, RETRY_MS)) {
    problem = await findProblem()
    if (problem === '') return

    progress.show(problem)
  }

  throw new KeelsonError('DEADLINE_EXCEEDED', `after ${duration(timeoutMs)}: ${problem}`)
}
