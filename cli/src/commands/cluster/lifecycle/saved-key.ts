/** Keeps the key of a cluster's archive on the workstation, where `cluster restore` finds it. */
import { ClusterServiceService } from '@keelson/shared/api'
import { errorChain } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'
import { writePrivately } from '../../../context/index.ts'
import { besideContext } from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'

/** Where the key of a cluster is saved. */
export function savedKeyPath({ terminal }: Session, clusterId: string): string {
  return besideContext(terminal, `archive-${encodeURIComponent(clusterId)}.key`)
}

/** Saves the key, which never changes. A failure is a warning, because each backup has it too. */
export async function saveArchiveKey(session: Session, clusterId: string): Promise<void> {
  const path = savedKeyPath(session, clusterId)
  if (await exists(path)) return

  try {
    const { key } = await (await session.client()).call(ClusterServiceService.revealArchiveKey, {})
    await writePrivately(path, `${key}\n`)
    session.progress.note(`saved the key for "keelson cluster restore" in ${path}`)
  } catch (error) {
    session.terminal.signal.throwIfAborted()
    session.progress.warn(`the key of the archive was not saved: ${errorChain(error)}`)
  }
}
