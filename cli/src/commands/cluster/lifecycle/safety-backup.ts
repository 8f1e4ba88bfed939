/** Backs up the cluster state before a command that affects all servers. */
import { dirname, resolve } from 'node:path'
import type { Session } from '../../../verb/index.ts'
import { saveBackup } from '../backup.ts'

/** Saves the backup next to the context file, and returns the path. */
export async function backUpBefore(session: Session, event: string): Promise<string> {
  const { clock, directory } = session.terminal
  const { authoritySource } = await session.target()
  const time = new Date(clock.now()).toISOString().replace(/:|\.\d+/g, '')
  const path = resolve(
    authoritySource ? dirname(authoritySource.path) : directory,
    `before-${event}-${time}.backup`,
  )

  await saveBackup(session, path)
  session.progress.note(`saved the cluster state in ${path}`)
  return path
}
