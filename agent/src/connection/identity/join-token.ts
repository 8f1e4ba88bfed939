/** Reads the join token for enrollment, given as text or in a file. */
import { readFile } from 'node:fs/promises'
import { KeelsonError } from '@keelson/shared/errors'
import { exists } from '@keelson/shared/exec'

/** Where a join token may come from: given as text, or in a file. */
export interface JoinTokenSource {
  readonly joinToken: string | undefined
  readonly joinTokenFile: string | undefined
}

/**
 * The token, reread on each call; undefined if none is configured. Throws NOT_FOUND if its file is
 * missing, UNAVAILABLE if it is unreadable. FILE.NODE takes precedence, so that a Secret which all
 * nodes share can also hold the token that readmits one of them.
 */
export async function readJoinToken(
  source: JoinTokenSource,
  node?: string,
): Promise<string | undefined> {
  const { joinToken, joinTokenFile: path } = source
  if (joinToken !== undefined || path === undefined) return joinToken

  const own = `${path}.${node}`
  try {
    return await readFile(node && (await exists(own)) ? own : path, 'utf8')
  } catch (cause) {
    // The file may still be written shortly after the agent starts.
    const code = (cause as NodeJS.ErrnoException).code === 'ENOENT' ? 'NOT_FOUND' : 'UNAVAILABLE'
    throw new KeelsonError(code, `cannot read the join token from ${path}`, { cause })
  }
}
