/** Types that tell drivers whether a volume can be used on this node. */

/**
 * Whether a volume's peer nodes allow its use here. "Given" also if it has no peers; "Refused" if
 * quorum is required and this node lacks it.
 */
export type PeerVerdict = 'Given' | 'Unknown' | 'Refused'

/** Whether and how a volume can be used on this node. */
export interface LocalVolumeAccess {
  readonly peerVerdict: PeerVerdict
  /** Whether it may be written here now. */
  readonly isUsable: boolean
  /** Its DRBD resource is up on this node, but is not promoted or is about to be demoted. */
  readonly isSecondary?: boolean
  /** The cluster has replaced this node's data replica, which is deleted once it is closed. */
  readonly isReplaced?: boolean
  /** It accepts writes only with DRBD quorum. */
  readonly needsQuorum?: boolean
  /** It uses DRBD, even if this node is its sole copy and needs no quorum. */
  readonly isReplicated?: boolean
  readonly sizeBytes: number
}
