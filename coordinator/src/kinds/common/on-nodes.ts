/**
 * The interface with which a resource type says which nodes get its resources, what they are sent
 * and how their reports are handled. `assignments` does the rest.
 */
import type { DesiredItem } from '@keelson/shared/model'
import type {
  ItemKind,
  ItemPart,
  ItemReport,
  ItemSpec,
  PresentItem,
} from '@keelson/shared/node-items'
import type { Draft, RecordKind, StateView } from '../../state/index.ts'
import type { Assignment, AssignmentRecord } from './assignment.ts'
import type { NamedKind } from './tenancy.ts'

/** Called for a record that is left out because it cannot be processed. */
export type OnFault = (subject: string, error: unknown) => void

/** What a node is sent for one resource. */
export interface DesiredResource<K extends ItemKind = ItemKind> {
  readonly uid: string
  readonly spec: ItemSpec<K>
  /** Items that come and go with it, such as the ports of a network. */
  readonly dependents?: readonly PresentItem[]
  /** Replaces `checksumOf` all these items, for a kind that caches it. */
  readonly checksum?: string
}

/** A report on a resource that the node still has. */
export interface Report<K extends ItemKind = ItemKind> extends ItemReport<K> {
  readonly phase: AssignmentRecord['phase']
}

interface Hooks<K extends ItemKind, A extends Assignment> {
  /** The kind of node item. */
  readonly item: K
  /** If `desired` throws, the node keeps its last desired state instead of losing the items. */
  readonly isEssential?: true
  /** Undefined if the resource no longer exists. */
  desired(state: StateView, name: string, node: string): DesiredResource<K> | undefined
  /** The spec of the Absent item. Default: empty. */
  removal?(state: StateView, name: string, removalId?: number): ItemPart<K, 'removal'>
  /** A node has reported; `before` is its assignment before the report. */
  observed(draft: Draft, before: A, report: Report<K>): void
  /** A node no longer has the resource. */
  removed?(draft: Draft, assignment: A): void
}

/** A controller stores the assignments as `hostItem` records, and keeps them up to date. */
export interface TrackedOnNodes<K extends ItemKind = ItemKind> extends Hooks<K, AssignmentRecord> {
  /** The resource's records. */
  readonly table: NamedKind
  /** Other records that `nodesOf` and `desired` read, apart from nodes. */
  readonly dependsOn?: readonly RecordKind[]
  /** The nodes that need the resource. */
  nodesOf(state: StateView, name: string): readonly string[]
  /**
   * For a kind with too many resources to check in every pass: the ones to check even though their
   * records have not changed. The others are checked when they change, and in turns.
   */
  waiting?(state: StateView): readonly string[]
  /** A node is being sent the resource or a change, and may act on it at once. */
  assigned?(draft: Draft, assignment: AssignmentRecord): void
}

/** The resource's own record names its nodes, and its decisions call `touchNode` on them. */
export interface DirectOnNodes<K extends ItemKind = ItemKind> extends Hooks<K, Assignment> {
  assignedTo(state: StateView, node: string): readonly Assignment[]
  /** The node is lost, and will confirm no removal. */
  forgetNode(draft: Draft, node: string): void
}

/** The `onNodes` of a kind. */
export type OnNodes = TrackedOnNodes | DirectOnNodes

/**
 * Two FNV-1a hashes of the items' JSON. The result is stored, so a release that reorders the keys
 * of a spec sends it to all nodes again.
 */
export function checksumOf(items: readonly DesiredItem[]): string {
  const text = JSON.stringify(items)
  let [a, b] = [0x811c9dc5, 0x01000193]
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    a = Math.imul(a ^ code, 0x01000193)
    b = Math.imul(b ^ code, 0x85ebca6b)
  }

  return [a, b].map((sum) => (sum >>> 0).toString(16)).join('')
}
