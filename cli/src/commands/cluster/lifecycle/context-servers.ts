/** Keeps the coordinator addresses in the CLI context up to date. */
import { chown, realpath, stat } from 'node:fs/promises'
import { errorChain } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import { readText } from '../../../files/index.ts'
import type { Session } from '../../../verb/index.ts'

/**
 * Adds "host:port" addresses to the context in use, and drops `removed`. Other entries stay,
 * because they may be names or tunnels. `node add --agent-only` passes this list to new agents.
 */
export async function updateContextServers(
  session: Session,
  added: readonly string[],
  removed?: string,
): Promise<void> {
  const { addressBookPath, authoritySource, servers } = await session.target()
  const next = [...new Set([...servers, ...added])].filter((one) => one !== removed)
  if (!addressBookPath || !authoritySource || next.join() === servers.join()) return

  const { context, path } = authoritySource
  try {
    const { parseDocument } = await import('yaml')
    const document = parseDocument(await readText(path))
    const entries: readonly { readonly name?: string }[] = document.toJS().contexts
    const index = entries.findIndex(({ name = '' }) => name === context)
    document.setIn(['contexts', index, 'servers'], next)

    // On a server, the file belongs to the coordinator's user.
    const { gid, uid } = await stat(path)
    await writeFileDurably(await realpath(path), document.toString())
    await chown(path, uid, gid)
  } catch (error) {
    return session.progress.warn(`cannot update the addresses in ${path}: ${errorChain(error)}`)
  }

  await session.reconnect()
}
