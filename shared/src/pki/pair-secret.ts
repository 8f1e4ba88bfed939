/** Derives the DRBD shared secret for a pair of nodes, used when one of them runs DRBD 8.4. */
import { createHash } from 'node:crypto'

/** An end of a replicated volume. */
interface End {
  readonly node: string
  readonly nodeId: number
}

/**
 * The shared secret of two nodes when one has DRBD 8.4. That module accepts any caller as its only
 * peer, so a per-pair secret keeps out a former peer that does not yet know it was replaced. Nodes
 * of every version must derive the same secret from the same input.
 */
export function pairSecret(uid: string, secret: string, ends: readonly End[]): string {
  const names = ends.map(({ node, nodeId }) => `${nodeId} ${node}`).sort()
  const text = [uid, secret, ...names].join('\n')
  return createHash('sha256').update(text).digest('hex').slice(0, 40)
}
