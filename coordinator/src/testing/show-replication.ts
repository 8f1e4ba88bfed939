/** Formats a node's desired DRBD configuration for golden scripts. */
import type { DesiredReplication, DesiredState } from '@keelson/shared/model'
import { acceptsPeer } from './replicated.ts'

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
  const { copies, discardChanges, firstSync, parked, peers, primary, protocol, useOldData } =
    replication

  const { syncPaused, twoPrimariesUntil, verifyToken } = replication
  const nodes = peers.map(({ node }) => node)
  const accepted = nodes.filter((node) => acceptsPeer(replication, node))
  const refused = nodes.filter((node) => !accepted.includes(node))
  const words = [
    accepted.length === 0 ? 'alone' : `with ${accepted.join(' ')}`,
    refused.length > 0 && `refuses ${refused.join(' ')}`,
    protocol !== 'C' && `protocol ${protocol}`,
    copies !== undefined && `${replication.quorum ? 'quorum' : 'fencing'} ${copies}`,
    firstSync && `first sync ${firstSync}`,
    primary && 'primary',
    replication.unconfirmed && 'unconfirmed',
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
