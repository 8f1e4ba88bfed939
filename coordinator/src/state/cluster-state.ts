/**
 * Holds the cluster state in memory: one table per resource type, and the indexes that commands
 * need. Stored objects (records) are immutable by convention; a command writes new ones. Only
 * `apply` changes a state, and it is deterministic, so the same writes give equal states.
 */
import { assert } from '@keelson/shared/errors'
import type {
  Event,
  HardwareProfile,
  HardwareSection,
  JoinToken,
  Node,
  ObjectMeta,
  Operation,
  OperationKind,
  ReplicationSettings,
  SectionHistory,
  Snapshot,
  StorageClass,
  StoragePool,
  UserToken,
  VirtualMachine,
  Volume,
} from '@keelson/shared/model'
import { createJournal, type Journal } from './journal.ts'
import {
  createNetworkIndex,
  type NetworkIndex,
  type WritableNetworkIndex,
} from './network-index.ts'
import { createNodeIndex, isIndexed, type NodeIndex, type WritableNodeIndex } from './node-index.ts'
import type {
  CaRecord,
  ClusterInfo,
  DiskTask,
  Generation,
  HostKey,
  PolicyHistory,
  RebalanceRecord,
  RecordKind,
  RecordTypes,
  Write,
} from './records.ts'
import { RECORD_KINDS } from './schema-versions.ts'
import { createFactDeduplicator } from './shared-facts.ts'
import { createTable, type ReadonlyTable, type Table } from './table.ts'
import { createTenantIndex, type TenantIndex, type WritableTenantIndex } from './tenant-index.ts'

/** Read access to a state: what decisions, placement, dispatch and the API see. */
export interface StateView {
  /** Revision of the last write applied. */
  readonly revision: number
  readonly cluster: ReadonlyTable<ClusterInfo>
  readonly authority: ReadonlyTable<CaRecord>
  readonly nodes: ReadonlyTable<Node>
  readonly generations: ReadonlyTable<Generation>
  readonly hostKeys: ReadonlyTable<HostKey>
  /** Hardware sections by `<node>/<section>`. */
  readonly inventory: ReadonlyTable<HardwareSection>
  /** What changed in hardware sections, by `<node>/<section>`. */
  readonly hardwareHistory: ReadonlyTable<SectionHistory>
  readonly hardwareProfiles: ReadonlyTable<HardwareProfile>
  /** Tasks of disks by `diskTaskId`. */
  readonly diskTasks: ReadonlyTable<DiskTask>
  /** Pools by `<node>/<name>`. */
  readonly pools: ReadonlyTable<StoragePool>
  readonly classes: ReadonlyTable<StorageClass>
  readonly volumes: ReadonlyTable<Volume>
  readonly snapshots: ReadonlyTable<Snapshot>
  readonly virtualMachines: ReadonlyTable<VirtualMachine>
  /** Policies by `policyId`. */
  readonly policies: ReadonlyTable<PolicyHistory>
  /** Rebalances by the name of their operation. */
  readonly rebalances: ReadonlyTable<RebalanceRecord>
  /** Settings by what they are about; absent ones are the defaults. */
  readonly settings: ReadonlyTable<ReplicationSettings>
  readonly operations: ReadonlyTable<Operation>
  readonly events: ReadonlyTable<Event>
  readonly joinTokens: ReadonlyTable<JoinToken>
  readonly userTokens: ReadonlyTable<UserToken>
  /** The table of a kind. */
  table<K extends RecordKind>(kind: K): ReadonlyTable<RecordTypes[K]>
  /** The resources and allocations on each node. */
  readonly nodeIndex: NodeIndex
  /** What tenants use, and what is set aside for them. */
  readonly tenancy: TenantIndex
  /** Who is plugged into which network. */
  readonly plugged: NetworkIndex
  /** What changed lately. */
  readonly journal: Journal
  /** Sequence of the newest event; 0 for none. */
  readonly lastEventSequence: number
  /** The running operation of that kind on that subject. */
  runningOperation(kind: OperationKind, subject: string): Operation | undefined
  /** All running operations, in no particular order. */
  runningOperations(): Operation[]
}

/** A state that can be written to; held by the commit pipeline alone. */
export interface ClusterState extends StateView {
  /** Applies all writes of one transaction, whose revision is `revision`. */
  apply(writes: readonly Write[], revision: number): void
}

type Tables = { readonly [K in RecordKind]: Table<RecordTypes[K]> }

/** An empty state at revision 0. */
export function createClusterState(): ClusterState {
  const [nodeIndex, tenancy, plugged] = [
    createNodeIndex(),
    createTenantIndex(),
    createNetworkIndex(),
  ]

  return stateOf({ nodeIndex, tenancy, plugged, running: new Map() }, undefined)
}

interface Indexes {
  readonly nodeIndex: WritableNodeIndex
  readonly tenancy: WritableTenantIndex
  readonly plugged: WritableNetworkIndex
  /** Names of the operations that run, by kind and subject. */
  readonly running: Map<string, string>
}

const madeOf = new WeakMap<StateView, { indexes: Indexes; origin: StateView | undefined }>()

/**
 * A copy-on-write state for trying a sequence of decisions. Creating it reads no records, and it is
 * valid until `state` changes.
 */
export function createTrialState(state: StateView): ClusterState {
  const below = madeOf.get(state)?.indexes
  assert(below, 'a trial begins as a whole state')
  const { nodeIndex, plugged, running, tenancy } = below
  const indexes = {
    nodeIndex: nodeIndex.forTrial(),
    tenancy: tenancy.forTrial(),
    plugged: plugged.forTrial(),
    running: new Map(running),
  }

  return stateOf(indexes, state)
}

/** The state that a trial began as; undefined for all others. */
export function trialOriginOf(state: StateView): StateView | undefined {
  return madeOf.get(state)?.origin
}

function stateOf(indexes: Indexes, origin: StateView | undefined): ClusterState {
  const { nodeIndex, plugged, running, tenancy } = indexes
  const tables = Object.fromEntries(
    RECORD_KINDS.map((kind) => [kind, createTable(origin?.table(kind))]),
  ) as unknown as Tables

  const begunAt = origin?.journal.position
  const journal = createJournal()
  const shareFacts = createFactDeduplicator()
  let revision = origin?.revision ?? 0
  let lastEventSequence = origin?.lastEventSequence ?? 0

  function forget(operation: Operation | undefined): void {
    if (operation?.phase !== 'Running') return

    const key = runningKey(operation)
    if (running.get(key) === operation.meta.name) running.delete(key)
  }

  function applyOne(write: Write, atRevision: number): void {
    const { id, kind } = write
    const before = tables[kind].get(id)
    const stamped =
      write.kind === 'inventory'
        ? { ...write, value: shareFacts(write.value, before as HardwareSection | undefined) }
        : withVersion(write, atRevision)
    if (isIndexed(stamped)) nodeIndex.replace(stamped, before)

    tenancy.replace(stamped, before)
    plugged.replace(stamped)

    if (stamped.kind === 'operation') {
      const operation = stamped.value
      if (operation?.phase === 'Running') running.set(runningKey(operation), id)
      else forget(before as Operation | undefined)
    }

    if (stamped.kind === 'event') {
      lastEventSequence = Math.max(lastEventSequence, stamped.value?.sequence ?? 0)
    }

    tables[kind].set(id, stamped.value as never)
  }

  const state: ClusterState = {
    cluster: tables.cluster,
    authority: tables.authority,
    nodes: tables.node,
    generations: tables.generation,
    hostKeys: tables.machine,
    inventory: tables.inventory,
    hardwareHistory: tables.hardwareHistory,
    hardwareProfiles: tables.hardwareProfile,
    diskTasks: tables.diskTask,
    pools: tables.pool,
    classes: tables.class,
    volumes: tables.volume,
    snapshots: tables.snapshot,
    virtualMachines: tables.virtualMachine,
    policies: tables.policy,
    rebalances: tables.rebalance,
    settings: tables.settings,
    operations: tables.operation,
    events: tables.event,
    joinTokens: tables.joinToken,
    userTokens: tables.userToken,
    table: (kind) => tables[kind] as never,
    nodeIndex,
    tenancy,
    plugged,
    journal,
    get revision() {
      return revision
    },
    get lastEventSequence() {
      return lastEventSequence
    },
    runningOperation(kind, subject) {
      const id = running.size > 0 ? running.get(runningKey({ kind, subject })) : undefined
      return id === undefined ? undefined : tables.operation.get(id)
    },
    runningOperations: () => Array.from(running.values(), (id) => tables.operation.get(id)!),
    apply(writes, atRevision) {
      assert(origin?.journal.position === begunAt, 'the origin of a trial has changed')

      for (const write of writes) {
        applyOne(write, atRevision)
        journal.record({ kind: write.kind, id: write.id })
      }

      revision = Math.max(revision, atRevision)
    },
  }

  madeOf.set(state, { indexes, origin })
  return state
}

function runningKey({ kind, subject }: Pick<Operation, 'kind' | 'subject'>): string {
  return `${kind} ${subject}`
}

/**
 * Records with a meta show the revision of their last write; the store knows it, the text does not.
 */
function withVersion<W extends Write>(write: W, revision: number): W {
  const value = write.value as { readonly meta?: Partial<ObjectMeta> } | undefined
  if (value?.meta?.resourceVersion === undefined) return write
  return { ...write, value: { ...value, meta: { ...value.meta, resourceVersion: revision } } }
}
