/**
 * What the session carries, as it asks the rest of the agent for it. Everything here is a level: it
 * may be read at any time and says how things are now. What the coordinator has been told already
 * is the session's own business.
 */
import type {
  ConsoleInput,
  ConsoleOutput,
  DesiredState,
  HardwareReadings,
  HardwareSection,
  Hello,
  ObservedItems,
  PoolKeyQuestion,
} from '@keelson/shared/model'

/** Consoles and screens, as the session speaks for them. */
export interface Consoles {
  /** Passes something on; `tell` resolves when it is sent. */
  take(input: ConsoleInput, tell: (output: ConsoleOutput) => Promise<void>): void
  closeAll(): void
  /** Whether `take` also relays VNC displays. */
  readonly hasDisplays?: boolean
  /** What the screen of a machine shows, in PNG; raises why there is no picture. */
  capture(machineUid: string): Promise<Uint8Array>
}

/** The rest of the agent, as the session sees it. */
export interface SessionContent {
  hello(): Hello
  /** Generation of the document in the ledger; 0 for none. */
  ledgerGeneration(): number
  /** Summary of that document for a restored coordinator; undefined if there is none. */
  stored?(): DesiredState | undefined
  /**
   * Stores a document; it is on the disk when the promise resolves. Raises FAILED_PRECONDITION for
   * one that must not be stored; anything else means that the disk failed.
   */
  store(desired: DesiredState): Promise<void>
  /** Hardware sections as last read; empty before the first reading. */
  sections(): readonly HardwareSection[]
  /** Readings taken since the last call, if any. */
  freshReadings(): HardwareReadings | undefined
  /**
   * Undefined until the host has been looked at. An item is replaced, never changed, and only when
   * its content differs, so that the session finds what is new by comparing identities.
   */
  observed(): ObservedItems | undefined
  /**
   * Who uses these volumes now, one sentence for each use. Absent where they are no real devices.
   */
  holdersOf?(volumeUids: readonly string[]): Promise<readonly string[]>
  /** Returns a pool's recovery key, or unlocks the pool with the given key and returns "". */
  usePoolKey?(question: PoolKeyQuestion): Promise<string>
  /** Consoles of machines. Absent where there are none. */
  readonly consoles?: Consoles
}
