/** Remembers what has happened to a node's kernel since it was last promoted for each volume. */
import type { FakeReplicationNetwork, FakeReplicationNode } from '@keelson/agent/storage/drbd'

/** The promotions of one node, by content UID. They outlast its reboots. */
export interface Promotions {
  /** Whether the node is Primary, or has had no chance to report that it no longer is. */
  mayBePrimary(uid: string): boolean
  /** Whether a call to its disk has failed while it was Primary, since its last promotion. */
  hasDiskFailed(uid: string): boolean
  noteDiskFailure(): void
  /** The node has been able to report for this long since the last call. */
  noteContact(durationMs: number): void
}

interface Promotion {
  hasDiskFailed: boolean
  /** How long the node has been able to report since it was last seen as Primary. */
  contactMs: number
}

/** Longer than delayed reports and a slow store take together. */
const REPORT_MS = 20_000

/** Starts to follow a node's kernel. */
export function watchPromotions(
  name: string,
  network: FakeReplicationNetwork,
  kernel: FakeReplicationNode,
): Promotions {
  const promotions = new Map<string, Promotion>()
  const running = (): Promotion[] =>
    kernel.list().flatMap(({ role, uid }) => (role === 'Primary' && promotions.get(uid)) || [])

  network.onPromotion((node, uid) => {
    if (node === name) promotions.set(uid, { hasDiskFailed: false, contactMs: 0 })
  })

  return {
    mayBePrimary: (uid) => (promotions.get(uid)?.contactMs ?? REPORT_MS) < REPORT_MS,
    hasDiskFailed: (uid) => promotions.get(uid)?.hasDiskFailed ?? false,
    noteDiskFailure() {
      for (const promotion of running()) promotion.hasDiskFailed = true
    },
    noteContact(durationMs) {
      const recent = [...promotions.values()].filter(({ contactMs }) => contactMs < REPORT_MS)
      const primaries = recent.length > 0 ? running() : []

      for (const promotion of recent) {
        if (!primaries.includes(promotion)) promotion.contactMs += durationMs
      }
    },
  }
}
