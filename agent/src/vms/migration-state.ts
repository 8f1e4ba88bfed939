/** What the two ends of a live migration know about its progress. */

/** How far a guest is that leaves. */
export interface Journey {
  /** "Lost" if neither host has its guest. */
  readonly is: 'UnderWay' | 'Arrived' | 'GivenUp' | 'Lost'
  readonly message: string
  /** Why the agents relay the guest's memory; absent if QEMU sends it directly. */
  readonly relayReason?: string | undefined
}

/** What a host says that is ready for a guest. */
export interface Readiness {
  /** Sizes of the machine's volumes there, by name; absent from agents that do not tell. */
  readonly sizesBytes?: Readonly<Record<string, number>>
}
