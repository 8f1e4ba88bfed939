/**
 * The interfaces that a driver implements to reconcile one type of node item (a VM, bridge or other
 * resource in the node's desired state). The runner decides when it is called, retries failures and
 * keeps the reports.
 */
import type { Logger } from '@keelson/shared/logging'
import type { DesiredItem, NodeHypervisor } from '@keelson/shared/model'
import type { ItemKind, ItemReport, ItemStatus } from '@keelson/shared/node-items'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { NodeStorage } from './node-storage.ts'
import type { LocalVolumeAccess } from './volume-access.ts'

/** What the node currently knows about the cluster. */
export interface ClusterView {
  /** Whether a coordinator is connected and the desired items are its latest. */
  isCoordinatorConnected(): boolean
  /** Whether a coordinator is connected that gives no orders, and so fails nothing over. */
  isOnHold?(): boolean
  /** The node's volumes, by name. */
  standings(): ReadonlyMap<string, LocalVolumeAccess>
  /** Describes a volume whose writes do not reach a primary on `node` right now, if any. */
  findApart(volumes: readonly string[], node: string): Promise<string | undefined>
}

/** What the runner shares with its drivers. */
export interface Environment {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'debug' | 'info' | 'warn'>
  /** Absent in tests without a cluster. */
  readonly cluster?: ClusterView
  /** Absent in tests without pools. */
  readonly storage?: NodeStorage
}

/** A driver's handle on the runner. */
export interface DriverContext extends Environment {
  /** Aborts when the agent stops. */
  readonly signal: AbortSignal
  /** The node has changed: reconciles one item again, or all of them. */
  readonly wake: (uid?: string) => void
  /** Runs a task while no step of the item runs. For item drivers. */
  readonly exclusive: <T>(uid: string, task: () => Promise<T>) => Promise<T>
}

/** Paused users of volumes. */
export interface PauseLease {
  /** Resumes them. False if they may have written before this call. */
  resume(): Promise<boolean>
}

interface DriverBase {
  /** What the node can currently do, as it reports to the coordinator. */
  capabilities(): readonly string[]
  /** What the node offers VMs; undefined until that is known. */
  hypervisor?(): NodeHypervisor | undefined
  /** The quorum or size of a volume may have changed. */
  volumesChanged?(): void
  /**
   * Freezes the users of the volumes until the returned function is called, or for a few seconds at
   * most. Never throws.
   */
  quiesce?(volumes: readonly string[]): Promise<() => void>
  /** Pauses the users of the volumes for at most `leaseMs`. Throws if one cannot be paused. */
  pause?(volumes: readonly string[], leaseMs: number): Promise<PauseLease>
  /** Ends background work that a step may be waiting for. */
  cancel?(): Promise<void>
  /** Releases resources after the last step. Whatever the driver created on the node stays. */
  close?(): Promise<void>
}

/** The runner's live record of an item. */
export interface TrackedItem<K extends ItemKind = ItemKind> {
  readonly desired: DesiredItem
  /** Undefined until the first inspection, so that a restarted agent retracts nothing. */
  readonly report: ItemReport<K> | undefined
}

/** One change to the node. It must be safe to repeat. */
export interface ItemStep {
  readonly type: string
}

/** What a step can use. */
export interface StepContext {
  readonly signal: AbortSignal
  readonly onProgress: (message: string) => void
}

/** The result of inspecting an item. */
export interface ItemPlan<K extends ItemKind = ItemKind, Step extends ItemStep = ItemStep> {
  /** Undefined if there is nothing to do now. */
  readonly step?: Step | undefined
  /** Undefined keeps the last report. */
  readonly report?: ItemReport<K> | undefined
  /** When to inspect an idle item again, in epoch milliseconds. Default: in 15 s. */
  readonly nextAt?: number
}

/** Reconciles each item on its own, so that one failure does not affect the others. */
export interface ItemDriver<K extends ItemKind = ItemKind, Step extends ItemStep = ItemStep>
  extends DriverBase {
  readonly mode: 'Item'
  readonly kind: K
  /** How many items are reconciled at once. Default: 1. */
  readonly concurrency?: number
  /** Reported for an item that fails before its first report. */
  readonly initialStatus?: ItemStatus<K>
  /** The same step twice in a row is normal. Otherwise it means that something reverts the step. */
  readonly repeatsSteps?: boolean
  /** The desired items have changed. */
  accept?(items: ReadonlyMap<string, TrackedItem<K>>): void
  /** Cheap checks for all items, at least every 30 s. While it throws, no item is reconciled. */
  scan?(signal: AbortSignal): Promise<void>
  /** Inspects the node and changes nothing. UNAVAILABLE keeps the item's phase. */
  plan(item: DesiredItem, signal: AbortSignal): Promise<ItemPlan<K, Step>>
  perform(step: Step, context: StepContext): Promise<void>
}

/** Reconciles all items at once, such as in one OVN transaction. */
export interface BatchDriver<K extends ItemKind = ItemKind> extends DriverBase {
  readonly mode: 'Batch'
  /** For the log. */
  readonly name: string
  readonly kinds: readonly K[]
  /** Longest time between two calls of `apply`. Default: 15 s. */
  readonly periodMs?: number
  /** The desired items have changed. An unchanged item is the same object as before. */
  accept?(items: readonly DesiredItem[]): void
  /** Applies the accepted items. Simulated drivers have nothing to apply. */
  apply?(signal: AbortSignal): Promise<void>
  /** Undefined for an item that another node or driver reports. */
  report?(item: DesiredItem): ItemReport<K> | undefined
}

/** Creates a driver when the agent starts. */
export type CreateDriver = (context: DriverContext) => ItemDriver | BatchDriver

/** An item as a driver found it on the node. */
export interface FoundItem<K extends ItemKind> {
  readonly status: ItemStatus<K>
  /** A problem that no step can fix; "Ready" if the item works anyway. */
  readonly finding?: {
    readonly phase: 'Pending' | 'Ready' | 'Failed'
    readonly message: string
  }
}

/** The plan of a driver that reports an item only when no step is left. */
export function stepOrReport<K extends ItemKind, Step extends ItemStep>(
  { intent }: DesiredItem,
  { status, finding }: FoundItem<K>,
  step: Step | undefined,
): ItemPlan<K, Step> {
  if (step) return { step }
  if (intent === 'Absent') return { report: { phase: 'Absent', message: '', status } }
  return { report: { phase: 'Ready', message: '', ...finding, status } }
}
