// Made of keelson/v1/hardware_history.proto by `make gen`.
import type * as words from '../../model/words.ts'

/** A change of one component. */
export interface PartChange {
  /** The part, such as "memory slot A2". */
  readonly part: string
  /** What it was, such as "64 GiB"; "-" if there was none. */
  readonly before: string
  /** What it became; "-" if there is none any more. */
  readonly after: string
  /** When the old value was last seen, by the coordinator's clock. */
  readonly lastSeenAt: number
  /** When the new value was first seen. */
  readonly firstSeenAt: number
}

/** Components of one hardware section and their change history. */
export interface SectionTimeline {
  /** Name of the section, such as "memory". */
  readonly section: words.SectionName
  /** Every change after this time is known; earlier ones may have been forgotten. */
  readonly since: number
  /**
   * Parts and what they are, such as "memory slot A2" and "32 GiB"; one that cannot be read at
   * present stands here as it last was.
   */
  readonly parts: Readonly<Record<string, string>>
  /** Changes, the oldest first. */
  readonly changes: readonly PartChange[]
}

/** One sample of a metric. */
export interface ReadingPoint {
  /** When it was reported, by the coordinator's clock, to the interval. */
  readonly time: number
  /** The value in the unit that ends the name; 1 and 0 stand for yes and no. */
  readonly value: number
}

/** Time series of one metric. */
export interface ReadingSeries {
  /**
   * Field path in HardwareReadings for a node, such as "memory.availableBytes" or
   * "links[eth0].carrierChanges", or in the status of another resource.
   */
  readonly name: string
  /** Values, the oldest first; a time without a report has none. */
  readonly points: readonly ReadingPoint[]
}
