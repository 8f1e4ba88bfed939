/** Chooses the nodes that keep the commit log. Every leader derives the same from the state. */
import {
  ARCHIVE_CAPABILITY,
  byName,
  type Node,
  RACK_LABEL,
  SYSTEM_DISK_FULL,
} from '@keelson/shared/model'

export const MAXIMUM_KEEPERS = 5

/** A reboot does not move the archive. */
const AWAY_MS = 600_000

/**
 * Prefers usable nodes, then racks that have no keeper yet, then the oldest nodes. Those change
 * least, and are the servers that `cluster init` was given. Returns names in order.
 */
export function chooseKeepers(nodes: Iterable<Node>, now: number): string[] {
  const candidates = [...nodes]
    .filter(({ meta }) => meta.deletionRequestedAt === undefined)
    .filter(({ status }) => status.capabilities.includes(ARCHIVE_CAPABILITY))
    .sort((a, b) => a.meta.createdAt - b.meta.createdAt || byName(a.meta.name, b.meta.name))

  const usable = candidates.filter((node) => isUsable(node, now))
  const racks = [...Map.groupBy(usable, ({ meta }) => meta.labels[RACK_LABEL]).values()]
  const rounds = Array.from({ length: MAXIMUM_KEEPERS }, (_, round) => round)
  const spread = rounds.flatMap((round) => racks.flatMap((rack) => rack[round] ?? []))

  const ranked = [...new Set([...spread, ...candidates.slice(0, MAXIMUM_KEEPERS)])]
  const names = ranked.slice(0, MAXIMUM_KEEPERS).map(({ meta }) => meta.name)
  return names.sort(byName)
}

function isUsable({ status }: Node, now: number): boolean {
  if (status.conditions.some(({ reason }) => reason === SYSTEM_DISK_FULL)) return false
  return status.phase === 'Online' || now - (status.offlineSince ?? 0) < AWAY_MS
}
