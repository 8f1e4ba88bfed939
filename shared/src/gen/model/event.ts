// Made of keelson/v1/event.proto by `make gen`.

/** Severity of an event. */
export type EventType = 'Normal' | 'Warning'

/** One thing that happened. Durable; the last 10000 are kept. */
export interface Event {
  /** Position in the stream; grows, with gaps. */
  readonly sequence: number
  /** When it happened. */
  readonly time: number
  /** Severity. */
  readonly type: EventType
  /** What happened, as one CamelCase word, such as "VolumeCreated". */
  readonly reason: string
  /** Affected resource, such as "volume/data". */
  readonly subject: string
  /** What happened, as a human-readable sentence. */
  readonly message: string
  /** Who caused it: "user/<name>", "node/<name>" or "controller/<name>". */
  readonly actor: string
  /** Number of events in the group, if grouped. */
  readonly count?: number
  /** Time of the first event in the group, if grouped. */
  readonly firstTime?: number
}
