/** Checks that a restarted agent is connected and its replicas are as healthy as before. */
import {
  type Node,
  NodePhase,
  NodeServiceService,
  type PeerState,
  type Replica,
  ReplicaPhase,
  type Volume,
  VolumeServiceService,
} from '@keelson/shared/api'
import { ifFound, KeelsonError } from '@keelson/shared/errors'
import { attempts } from '@keelson/shared/runtime'
import { type Client, listEvery } from '../../client/index.ts'
import { duration, size } from '../../output/index.ts'
import type { Session } from '../../verb/index.ts'

const LOOK_MS = 500
/** A new agent has reported everything by its second sign of life. */
const SIGNS_OF_LIFE = 3

/** The node, or undefined if there is none of that name. */
export async function findNode(client: Client, name: string): Promise<Node | undefined> {
  return (await ifFound(client.call(NodeServiceService.getNode, { name })))?.node
}

/** The number of peers in sync with the node's replica, by volume name. */
export type ReadyVolumes = ReadonlyMap<string, number>

/** Volumes whose replica on a node is ready. */
export async function readyVolumes(client: Client, node: string): Promise<ReadyVolumes> {
  return readyOf(await volumesOn(client, node), node)
}

/** Volumes with a replica on a node. */
export function volumesOn(client: Client, node: string): Promise<readonly Volume[]> {
  return listEvery(client, VolumeServiceService.listVolumes, { node }, ({ volumes }) => volumes)
}

function readyOf(volumes: readonly Volume[], node: string): ReadyVolumes {
  return new Map(
    volumes
      .filter((volume) => replicaOn(volume, node)?.phase === ReplicaPhase.REPLICA_PHASE_READY)
      .map((volume) => [volume.meta?.name ?? '', peersOf(volume, node).filter(isEqual).length]),
  )
}

function replicaOn({ status }: Volume, node: string): Replica | undefined {
  return status?.replicas.find((replica) => replica.node === node)
}

function peersOf(volume: Volume, node: string): readonly PeerState[] {
  return replicaOn(volume, node)?.replication?.peers ?? []
}

function isEqual({ connection, replication }: PeerState): boolean {
  return connection === 'Connected' && replication === 'Established'
}

/** The health of a node whose agent has just started. */
export interface Health {
  readonly node: Node | undefined
  /** What is missing; empty once all is as it was. */
  readonly problem: string
}

/**
 * Creates a health check for polling. A node is healthy when its agent has a stable session and has
 * applied its desired state, and each of `volumes` that still belongs there is ready and in sync
 * with as many peers as before.
 */
export function watchHealth(
  client: Client,
  name: string,
  volumes: ReadyVolumes,
): () => Promise<Health> {
  const seen = new Set<number>()

  return async () => {
    const node = await findNode(client, name)
    const status = node?.status
    // The session of the agent before may still be remembered as the first sign.
    if (status?.lastSeenAt) seen.add(status.lastSeenAt.getTime())

    const isOnline = status?.phase === NodePhase.NODE_PHASE_ONLINE && seen.size >= SIGNS_OF_LIFE
    const isDone = isOnline && status.appliedGeneration >= status.desiredGeneration
    if (!isDone) return { node, problem: 'the agent is not connected' }

    const found = volumes.size === 0 ? [] : await volumesOn(client, name)
    return { node, problem: missingText(found, name, volumes) }
  }
}

function missingText(found: readonly Volume[], node: string, volumes: ReadyVolumes): string {
  const missing = missingOf(found, node, volumes)
  if (missing.length === 0) return ''

  const leftBytes = missing
    .map((volume) =>
      Math.max(0, ...peersOf(volume, node).map((peer) => Number(peer.outOfSyncBytes))),
    )
    .reduce((sum, bytes) => sum + bytes, 0)

  const left = leftBytes === 0 ? '' : `, ${size(leftBytes)} to copy`
  const names = missing.slice(0, 5).map(({ meta }) => meta?.name)
  return `${missing.length} of ${volumes.size} volumes are not ready: ${names.join(', ')}${left}`
}

/** Volumes that are degraded compared with `before`, unless a replica was deliberately removed. */
function missingOf(found: readonly Volume[], node: string, before: ReadyVolumes): Volume[] {
  const ready = readyOf(found, node)
  return found.filter(({ meta, status }) => {
    const name = meta?.name ?? ''
    const staying = (status?.replicas ?? []).filter(
      ({ phase }) => phase !== ReplicaPhase.REPLICA_PHASE_DELETING,
    )
    if (!staying.some((replica) => replica.node === node)) return false

    const wanted = Math.min(before.get(name) ?? -1, staying.length - 1)
    return (ready.get(name) ?? -1) < wanted
  })
}

/**
 * Waits until a newly started agent has a stable session and has applied its desired state, and all
 * `volumes` are ready on its node. Throws DEADLINE_EXCEEDED with the unmet conditions.
 */
export async function untilHealthy(
  session: Session,
  name: string,
  volumes: ReadyVolumes,
  timeoutMs: number,
): Promise<Node> {
  const look = watchHealth(await session.client(), name, volumes)
  let details: string[] = []
  for await (const _ of attempts(session.terminal, timeoutMs, LOOK_MS)) {
    const { node, problem } = await look()
    if (node && problem === '') return node

    details = [problem]
    session.progress.show(`node/${name}: ${problem}`)
  }

  const message = `node/${name} is not healthy after ${duration(timeoutMs)}`
  throw new KeelsonError('DEADLINE_EXCEEDED', message, { details })
}
