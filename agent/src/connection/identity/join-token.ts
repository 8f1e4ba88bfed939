/** Reads the join token for enrollment, given as text or in a file. */
import { readFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'

/** Where a join token may come from: given as text, or in a file. */
export interface JoinTokenSource {
  readonly joinToken: string | undefined
  readonly joinTokenFile: string | undefined
}

/**
 * The token, reread on each call; undefined if none is configured. Throws NOT_FOUND if its file is
 * missing, UNAVAILABLE if it is unreadable.
 */
export async function readJoinToken(source: JoinTokenSource): Promise<string | undefined> {
  const { joinToken, joinTokenFile: path } = source
  if (joinToken !== undefined || path === undefined) return joinToken
  try {
    return await readFile(path, 'utf8')
  } catch (cause) {
    // The file may still be written shortly after the agent starts.
    const code = (cause as NodeJS.ErrnoException).code === 'ENOENT' ? 'NOT_FOUND' : 'UNAVAILABLE'
    throw new KeelsonError(code, `cannot read the join token from ${path}`, { cause })
  }
}
