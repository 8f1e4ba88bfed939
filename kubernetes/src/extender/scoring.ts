/** Filters and scores nodes for a pod by the location of its volumes. */
import { type Node, NodePhase, ReplicaPhase, ReplicaRole, type Volume } from '@keelson/shared/api'
import { isReplicated, type ReachFacts, whyCannotAttach } from '../cluster/index.ts'

/** Highest score that the scheduler knows. */
const BEST = 10

/**
 * Scores nodes from 0 to 10 by how much of a pod's data they hold; unlisted nodes hold none. An
 * outdated replica counts half: reads go over the network until it is in sync.
 */
export function localityScores(volumes: readonly Volume[]): ReadonlyMap<string, number> {
  const parts = new Map<string, number>()
  for (const { status } of volumes) {
    for (const { node, phase, role } of status?.replicas ?? []) {
      if (role !== ReplicaRole.REPLICA_ROLE_DISKFUL) continue

      const part = phase === ReplicaPhase.REPLICA_PHASE_READY ? 1 : 0.5
      parts.set(node, (parts.get(node) ?? 0) + part)
    }
  }

  return new Map([...parts].map(([host, sum]) => [host, Math.round((BEST * sum) / volumes.length)]))
}

/** Why a node cannot mount volumes now; undefined if it can. */
export function whyCannotMount(name: string, host: Node | undefined): string | undefined {
  if (!host) return `node ${name} has no Keelson agent to mount the pod's volumes`
  if (host.status?.phase === NodePhase.NODE_PHASE_ONLINE) return undefined

  const since = host.status?.offlineSince
  const silence = since ? ` since ${since.toISOString().slice(0, 19)}Z` : ''
  return `the Keelson agent on node ${name} is unreachable${silence}`
}

/** Why the node cannot attach one of the volumes; undefined if it can attach all. */
export function whyCannotAttachAll(
  host: Node,
  volumes: readonly Volume[],
  facts: ReachFacts,
): string | undefined {
  return volumes
    .filter(isReplicated)
    .map((volume) => whyCannotAttach(host, volume, facts))
    .find(Boolean)
}
