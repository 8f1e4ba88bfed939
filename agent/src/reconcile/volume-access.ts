/** What drivers that use volumes need to know about them. */

/**
 * What the other hosts of a volume say to its use here. "Given" also where there are none;
 * "Refused" where a majority is needed and this host has none.
 */
export type Consent = 'Given' | 'Unknown' | 'Refused'

/** How a volume stands on this host. */
export interface Standing {
  readonly consent: Consent
  /** Whether it may be written here now. */
  readonly isUsable: boolean
  /** Its DRBD resource is up on this node, but not promoted. */
  readonly isSecondary?: boolean
  readonly sizeBytes: number
}
