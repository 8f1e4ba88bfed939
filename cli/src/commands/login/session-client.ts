/**
 * Opens a separate API connection for signing in and revoking sessions, which must not use the
 * token that other commands would.
 */
import { ClusterServiceService } from '@keelson/shared/api'
import { isCode } from '@keelson/shared/errors'
import type { Client } from '../../client/index.ts'
import type { Context, Target } from '../../context/index.ts'
import type { Session } from '../../verb/index.ts'

/** Runs `use` with a connection of its own. */
export async function withClient<T>(
  { terminal, timeoutMs }: Session,
  target: Omit<Target, 'warnings'>,
  use: (client: Client) => Promise<T>,
): Promise<T> {
  const { createClient } = await import('../../client/index.ts')
  const client = createClient({ ...target, warnings: [] }, { timeoutMs, signal: terminal.signal })
  return use(client).finally(client.close)
}

/** Revokes the context's session, unless it has none or that has already ended. */
export async function revokeSession(session: Session, context: Context): Promise<void> {
  const { authorityPem, servers, session: token } = context
  if (token === undefined) return

  try {
    await withClient(session, { authorityPem, servers, token }, (client) =>
      client.call(ClusterServiceService.signOut, {}),
    )
  } catch (error) {
    if (!isCode(error, 'UNAUTHENTICATED')) throw error
  }
}
