/** How well hosts suit a pod, by where its volumes are. */
import { type Node, NodePhase, ReplicaPhase, ReplicaRole, type Volume } from '@keelson/shared/api'

/** Highest score that the scheduler knows. */
const BEST = 10

/**
 * How much of a pod's data hosts have, from 0 to 10; those that are not listed have none. A copy
 * that lacks changes counts half: it is read over the network until it has them.
 */
export function scoresOf(volumes: readonly Volume[]): ReadonlyMap<string, number> {
  const parts = new Map<string, number>()
  for (const { status } of volumes)
    for (const { node, phase, role } of status?.replicas ?? []) {
      if (role !== ReplicaRole.REPLICA_ROLE_DISKFUL) continue
      const part = phase === ReplicaPhase.REPLICA_PHASE_READY ? 1 : 0.5
      parts.set(node, (parts.get(node) ?? 0) + part)
    }
  return new Map([...parts].map(([host, sum]) => [host, Math.round((BEST * sum) / volumes.length)]))
}

/** Why a host cannot mount volumes now; undefined if it can. */
export function refusalOf(name: string, host: Node | undefined): string | undefined {
  if (!host) return `node ${name} has no Keelson agent to mount the pod's volumes`
  if (host.status?.phase === NodePhase.NODE_PHASE_ONLINE) return undefined
  const since = host.status?.offlineSince
  const silence = since ? ` since ${since.toISOString().slice(0, 19)}Z` : ''
  return `the Keelson agent on node ${name} is unreachable${silence}`
}
