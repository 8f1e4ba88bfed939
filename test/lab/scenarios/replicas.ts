/** What a scenario waits for in the replicas of a volume. */

/** A replica as the command line prints it; a client has no disk. */
interface Replica {
  readonly node: string
  readonly role: string
  readonly phase: string
  readonly replication?: { readonly disk: string; readonly peers?: readonly Peer[] }
}

interface Peer {
  readonly node: string
  readonly connection: string
  readonly disk: string
  readonly outOfSyncBytes?: string
}

/** The part of a volume that this is about. */
interface Volume {
  readonly status: {
    readonly phase: string
    readonly replicas: readonly Replica[]
    readonly retiredNodes?: readonly string[]
    readonly soleCopies?: readonly SoleCopy[]
  }
}

interface SoleCopy {
  readonly node: string
  readonly stage: string
  readonly remote?: boolean
}

const peersOf = ({ status }: Volume) =>
  status.replicas.flatMap(({ replication }) => replication?.peers ?? [])

/** Names of the hosts that hold the data. */
export function diskfulNodes({ status }: Volume): string[] {
  return status.replicas
    .filter(({ role }) => role === 'REPLICA_ROLE_DISKFUL')
    .map(({ node }) => node)
}

/** The nodes that report an up-to-date replica, sorted. */
export function upToDateNodes({ status }: Volume): string[] {
  return status.replicas
    .filter(({ phase }) => phase === 'REPLICA_PHASE_READY')
    .flatMap(({ node, replication }) => (replication?.disk === 'UpToDate' ? node : []))
    .sort()
}

/** Whether some replica sees, or does not see, the one on `node`. */
export function connectedTo(node: string, connected: boolean): (volume: Volume) => boolean {
  return (volume) =>
    peersOf(volume).some(
      (peer) => peer.node === node && (peer.connection === 'Connected') === connected,
    )
}

/** Whether the replica on `node` reports a connection to each of the others. */
export function isFullyConnected({ status: { replicas } }: Volume, node: string): boolean {
  const peers = replicas.find((one) => one.node === node)?.replication?.peers ?? []
  return peers.filter(({ connection }) => connection === 'Connected').length === replicas.length - 1
}

/** Whether every replica is up to date and sees the others so. */
export function isEqual(volume: Volume): boolean {
  const { phase, replicas } = volume.status
  const diskful = diskfulNodes(volume)
  const isCurrent = ({ disk, node }: { readonly disk?: string; readonly node: string }) =>
    disk === 'UpToDate' || !diskful.includes(node)

  return (
    phase === 'VOLUME_PHASE_READY' &&
    replicas.every(({ node, replication }) => isCurrent({ ...replication, node })) &&
    peersOf(volume).every((peer) => peer.connection === 'Connected' && isCurrent(peer))
  )
}

/** Whether the coordinator has recorded that the node writes without quorum. */
export function writesAlone(node: string): (volume: Volume) => boolean {
  return ({ status: { soleCopies = [] } }) =>
    soleCopies.some((copy) => copy.node === node && copy.stage === 'SOLE_COPY_STAGE_ALONE')
}

/**
 * Whether the coordinator also knows that the replicas are equal, which a failover needs. A
 * diskless writer is always listed as a sole copy.
 */
export function isRedundant(volume: Volume): boolean {
  const { retiredNodes = [], soleCopies = [] } = volume.status
  return (
    isEqual(volume) &&
    retiredNodes.length === 0 &&
    soleCopies.every(({ remote, stage }) => remote && stage === 'SOLE_COPY_STAGE_GUARDED')
  )
}

/** Whether all replicas are up to date, and no block is marked out of sync between them. */
export function hasNoDifferences(volume: Volume): boolean {
  return isEqual(volume) && peersOf(volume).every(({ outOfSyncBytes }) => !Number(outOfSyncBytes))
}
