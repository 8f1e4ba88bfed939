/** Formats a node's desired DRBD configuration for golden scripts. */
import type { DesiredReplication, DesiredState } from '@keelson/shared/model'

/** One line for each replicated device in a desired state. */
export function showPeers({ replicas }: DesiredState): string {
  const lines = replicas.map(({ filesystem, replication, volume }) =>
    [volume, filesystem, replication ? showReplication(replication) : 'not replicated']
      .filter((word) => word !== undefined)
      .join(' '),
  )

  return lines.join('\n') || 'none'
}

function showReplication(replication: DesiredReplication): string {
  const { discardChanges, firstSync, parked, peers, primary, protocol, quorum, useOldData } =
    replication

  const { syncPaused, twoPrimariesUntil, verifyToken } = replication
  const words = [
    peers.length === 0 ? 'alone' : `with ${peers.map(({ node }) => node).join(' ')}`,
    protocol !== 'C' && `protocol ${protocol}`,
    quorum && 'quorum',
    firstSync && `first sync ${firstSync}`,
    primary && 'primary',
    twoPrimariesUntil !== undefined && 'two primaries',
    syncPaused && 'paused',
    parked && 'parked',
    verifyToken !== '' && 'verify',
    discardChanges && 'discard',
    replication.quorumOverride !== undefined && 'quorum overridden',
    useOldData && 'old data will do',
    replication.clearOutdated && 'clear outdated',
  ]

  return words.filter(Boolean).join(', ')
}
