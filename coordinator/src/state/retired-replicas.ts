/** Marks a replica as retired or takes it back, and says when the source of a move is so. */
import { isRetired, type Replica, type Volume } from '@keelson/shared/model'

/** Retires a replica, unchecked. `retireReplica` refuses what would have to be undone. */
export function asRetired(volume: Volume, { node }: Replica): Volume {
  const { retiredNodes = [], ...status } = volume.status
  const replicas = status.replicas.map((replica): Replica => {
    return replica.node === node ? { ...replica, phase: 'Deleting' } : replica
  })

  return { ...volume, status: { ...status, replicas, retiredNodes: [...retiredNodes, node] } }
}

/** Makes a retired replica an ordinary one again. */
export function withRejoined(volume: Volume, retired: Replica): Volume {
  const { retiredNodes = [], ...status } = volume.status
  const others = retiredNodes.toSpliced(retiredNodes.indexOf(retired.node), 1)

  // Its last report is from before it left, and must not pass for a comparison with its peers.
  const replication = retired.replication && { replication: { ...retired.replication, peers: [] } }
  const rejoined: Replica = { ...retired, ...replication, phase: 'Unknown', message: '' }
  const replicas = status.replicas.map((replica) => (replica === retired ? rejoined : replica))

  return {
    ...volume,
    status: { ...status, replicas, ...(others.length > 0 && { retiredNodes: others }) },
  }
}

/**
 * The source of the volume's move, if it is retired but cannot be spared yet. The move is then
 * still copying, and undoing it brings the source back.
 */
export function heldSource(volume: Volume): Replica | undefined {
  const { move, replicas, soleCopies = [] } = volume.status
  const source = replicas.find(({ node }) => node === move?.fromNode)
  const target = replicas.find(({ node }) => node === move?.toNode)
  if (!source || !target || !isRetired(volume, source)) return undefined

  const isCopying = target.phase !== 'Ready' || move?.transfer !== undefined
  const isSoleCopy = soleCopies.some(({ node, remote }) => node === source.node && !remote)
  return isCopying || isSoleCopy ? source : undefined
}

/** Brings back the held source of a move, if there is one. */
export function withSourceBack(volume: Volume): Volume {
  const source = heldSource(volume)
  return source ? withRejoined(volume, source) : volume
}
