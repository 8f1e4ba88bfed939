/**
 * The interface through which the coordinator session reads the rest of the agent. It is
 * level-triggered: every value can be read at any time and gives the current state. The session
 * itself tracks what it has sent.
 */
import type {
  ConsoleInput,
  ConsoleOutput,
  DesiredState,
  ForeignDataAnswer,
  ForeignDataQuestion,
  GuestPasswordQuestion,
  HardwareReadings,
  HardwareSection,
  Hello,
  ObservedItems,
  PoolKeyQuestion,
} from '@keelson/shared/model'

/** The session's access to VM consoles and screenshots. */
export interface SessionConsoles {
  /** Forwards console input; `tell` resolves once the output is sent. */
  take(input: ConsoleInput, tell: (output: ConsoleOutput) => Promise<void>): void
  closeAll(): void
  /** Whether `take` also relays VNC displays. */
  readonly hasDisplays?: boolean
  /** Whether `take` also relays SSH connections. */
  readonly hasSsh?: boolean
  /** A PNG screenshot of a VM; throws with the reason if none is available. */
  capture(vmUid: string): Promise<Uint8Array>
  /** Sets a password in a guest; throws with the reason if that fails. */
  setPassword?(question: GuestPasswordQuestion): Promise<void>
}

/** The rest of the agent, as the session sees it. */
export interface SessionContent {
  hello(): Hello
  /** Generation of the locally stored desired state; 0 for none. */
  ledgerGeneration(): number
  /** Summary of the stored desired state, for a coordinator on hold. */
  stored?(): DesiredState
  /**
   * Stores a desired state, and resolves once it is durable. Throws FAILED_PRECONDITION if it is
   * rejected; any other error is a disk failure.
   */
  store(desired: DesiredState): Promise<void>
  /** Hardware sections as last read; empty before the first reading. */
  sections(): readonly HardwareSection[]
  /** The systemd units of Keelson's timers whose last run has failed. */
  failedJobs?(): readonly string[]
  /** Metrics sampled since the last call, if any. */
  freshMetrics(): HardwareReadings | undefined
  /**
   * Undefined until the node has been inspected. Items are immutable and replaced only when their
   * content differs, so the session detects changes by object identity.
   */
  observed(): ObservedItems | undefined
  /**
   * Who uses these volumes now, one sentence for each use. Absent where they are no real devices.
   */
  holdersOf?(volumeUids: readonly string[]): Promise<readonly string[]>
  /** Returns a pool's recovery key, or unlocks the pool with the given key and returns "". */
  usePoolKey?(question: PoolKeyQuestion): Promise<string>
  /** Lists the volumes that the desired state lacks, or deletes one of them. Never throws. */
  foreignData?(question: ForeignDataQuestion): Promise<Omit<ForeignDataAnswer, 'id'>>
  /** VM consoles; absent if the node has none. */
  readonly consoles?: SessionConsoles
}
