/** Runs steps on several servers at once, and shows the progress of each. */
import { KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../verb/index.ts'

/**
 * Gives `work` a session whose progress lines name the server. Waits for all servers even if one
 * fails, and then raises one error with every failure.
 */
export async function onEachServer<S extends { readonly name: string }>(
  session: Session,
  servers: readonly S[],
  work: (server: S, session: Session) => Promise<void>,
): Promise<void> {
  const { progress, terminal } = session
  const activity = new Map<string, string>()
  const failures = new Map<string, KeelsonError>()

  function redraw(): void {
    const width = Math.max(16, Math.floor((terminal.stderr.columns ?? 80) / activity.size) - 3)
    progress.show([...activity].map((entry) => entry.join(': ').slice(0, width)).join(' | '))
  }

  async function run(server: S): Promise<void> {
    const { name } = server

    const show = (text: string): void => {
      activity.set(name, text)
      redraw()
    }

    const note = (text: string): void => {
      progress.note(`${name}: ${text}`)
      show(text)
    }

    try {
      await work(server, { ...session, progress: { ...progress, show, note, clear: redraw } })
    } catch (error) {
      failures.set(name, KeelsonError.from(error))
    }

    activity.delete(name)
    redraw()
  }

  await Promise.all(servers.map(run))
  progress.clear()

  const [first] = failures.values()
  if (!first) return

  const details = [...failures].flatMap(([name, error]) => [
    `${name}: ${error.message}`,
    ...error.details.map((line) => `  ${line}`),
  ])

  throw new KeelsonError(first.code, `a step failed on ${[...failures.keys()].join(', ')}`, {
    details: [...details, 'fix the cause and repeat the command; it continues where it stopped'],
  })
}
