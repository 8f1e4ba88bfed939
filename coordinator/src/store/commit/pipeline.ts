/**
 * The commit pipeline, the only writer of the state. A command is decided on the newest state,
 * applied in memory at once and sent to the store, which flushes concurrent transactions together.
 * No write is visible before it is durable: replies, reads (`settled`) and the feed all wait.
 * Memory is therefore ahead of the store, and a refused transaction invalidates all later ones. The
 * pipeline then fails every pending call and stops; its owner reloads the state and starts a new
 * one.
 */
import { AssertionError, assert, type ErrorOptions, KeelsonError } from '@keelson/shared/errors'
import type { Position } from '@keelson/shared/model'
import {
  type Command,
  createTransitionCheck,
  type Decision,
  type DecisionOutcome,
  decide,
} from '../../kinds/index.ts'
import {
  type ClusterState,
  checkInvariants,
  FIRST_SCHEMA_WITH_POSITIONS,
  positionOf,
  positionWrites,
  RECORD_SCHEMAS,
  type RecordKind,
  type RecordSchemas,
  type RecordTypes,
  recordKey,
  type StateView,
  type Write,
} from '../../state/index.ts'
import {
  checkTransaction,
  MAX_TRANSACTION_BYTES,
  MAX_TRANSACTION_ITEMS,
  type Operation,
  type Store,
} from '../index.ts'
import { type Change, createFeed, type Feed } from './feed.ts'

/** A command that took effect, or would have. */
export interface Committed {
  readonly outcome: DecisionOutcome
  /** Revision it is part of; that of the state for a dry run or a command that changed nothing. */
  readonly revision: number
  /** The record as this command left it. */
  record<K extends RecordKind>(kind: K, id: string): RecordTypes[K] | undefined
}

/** A transaction as the store has it. */
export interface DurableTransaction {
  readonly revision: number
  readonly position: Position | undefined
  readonly operations: readonly Operation[]
}

/** How a pipeline runs. */
export interface PipelineOptions {
  readonly store: Pick<Store, 'commit'>
  readonly state: ClusterState
  /** Check every invariant after every transaction; for tests and simulation. */
  readonly checked: boolean
  /** The schema versions for writing records. Default: those of this release. */
  readonly forms?: RecordSchemas
  /** The random ID of the leader's term. Without one, as in a dry run, nothing gets a position. */
  readonly term?: string
  /** The audit entry to commit with a decision that is about to be applied, if any. */
  readonly auditWrite?: (command: Command, decision: Decision) => Write | undefined
  /** Called for each transaction in order, before anything else learns that it is durable. */
  readonly onDurable?: (transaction: DurableTransaction) => void
  /** Called once, when the store has refused a transaction. */
  readonly onFailure: (error: KeelsonError) => void
}

export interface Pipeline {
  readonly state: StateView
  readonly feed: Feed
  readonly forms: RecordSchemas
  /** Whether what is derived of the state is checked, too; for tests and simulation. */
  readonly checked?: boolean
  /**
   * Decides and commits. Resolves when durable. Raises what the decision raises, RESOURCE_EXHAUSTED
   * when the store's disk is full, UNAVAILABLE when the store failed: then the command may or may
   * not have taken effect, and asking again is safe.
   */
  submit(command: Command): Promise<Committed>
  /** Resolves when everything the state shows now is durable. */
  settled(): Promise<void>
  /** Takes nothing more; waits for what is under way. */
  stop(): Promise<void>
}

/** The pipeline as its term holds it. */
export interface WritablePipeline extends Pipeline {
  /** Commits records that need no decision: those of the audit log. Raises as `submit` does. */
  append(writes: readonly Write[]): Promise<void>
}

/** A transaction's writes, with those of its position, and their operations in the store. */
interface EncodedTransaction {
  readonly writes: readonly Write[]
  readonly operations: Operation[]
  readonly sizeBytes: number
}

/** More than any audit entry takes. */
const AUDIT_ENTRY_BYTES = 8_192

/** Transactions a watch can be behind. */
const FEED_CAPACITY = 8_192

/** Starts a pipeline on a state that equals the store. */
export function createPipeline(options: PipelineOptions): WritablePipeline {
  const { forms = RECORD_SCHEMAS, store, state, term } = options
  const feed = createFeed(state.revision, FEED_CAPACITY)
  let failure: KeelsonError | undefined
  let last: Promise<unknown> = Promise.resolve()

  function fail(error: unknown): KeelsonError {
    const known = KeelsonError.from(error, 'UNAVAILABLE', 'the store refused a transaction')
    if (!failure) {
      failure = known
      feed.end(new KeelsonError('UNAVAILABLE', 'the coordinator is reloading its state; try again'))
      options.onFailure(known)
    }

    return known
  }

  function refuse(options: Pick<ErrorOptions, 'reason' | 'details'> = {}): never {
    assert(failure, 'refusing without a failure')
    throw new KeelsonError(
      failure.code === 'RESOURCE_EXHAUSTED' ? 'RESOURCE_EXHAUSTED' : 'UNAVAILABLE',
      'the coordinator cannot write its store at present',
      { ...options, cause: failure },
    )
  }

  /**
   * Refused before anything is applied: what the store cannot take, or other coordinators cannot
   * read, is a bad request, not a broken store.
   */
  function encode(writes: readonly Write[]): EncodedTransaction {
    const form = formOf(writes, state, forms)
    const isNumbered = term !== undefined && form >= FIRST_SCHEMA_WITH_POSITIONS
    const all = isNumbered ? [...writes, ...positionWrites(state, term)] : writes
    const operations = all.map((item) => operation(item, forms, form))
    return { writes: all, operations, sizeBytes: checkTransaction({ guards: [], operations }) }
  }

  /** The audit entry shares the decision's transaction, or directly follows one that is full. */
  function writeAudited(command: Command, decision: Decision, strayed: () => readonly string[]) {
    const { operations, sizeBytes, writes } = encode(decision.writes)
    const entry = options.auditWrite?.(command, decision)
    if (!entry) return write(writes, operations, strayed)

    if (
      writes.length === MAX_TRANSACTION_ITEMS ||
      sizeBytes > MAX_TRANSACTION_BYTES - AUDIT_ENTRY_BYTES
    ) {
      return Promise.all([write(writes, operations, strayed), append([entry])]).then(([own]) => own)
    }

    operations.push(operation(entry, forms, formOf(writes, state, forms)))
    return write([...writes, entry], operations, strayed)
  }

  async function append(entries: readonly Write[]): Promise<void> {
    if (failure) refuse()

    const { operations, writes } = encode(entries)
    await write(writes, operations, () => [])
  }

  async function write(
    writes: readonly Write[],
    operations: readonly Operation[],
    strayed: () => readonly string[],
  ) {
    const revision = state.revision + 1
    const before = writes.map((item) => state.table(item.kind).get(item.id))
    state.apply(writes, revision)

    // Taken now: once this is durable, the state may show later writes that are not.
    const changes = writes.map(
      (item, index): Change => ({ ...stamped(state, item), before: before[index] }),
    )

    const position = positionOf(state)
    if (options.checked) assertSound(state, strayed())

    const committed = store.commit({ guards: [], operations })
    last = committed

    try {
      const reached = await committed
      assert(reached === revision, `store is at ${reached}, state at ${revision}`)
    } catch (error) {
      fail(error)

      // The store may have committed despite a lost response, so callers must check before
      // retrying.
      return refuse({
        reason: 'outcome-unknown',
        details: ['the change may still have been applied; check before retrying'],
      })
    }

    options.onDurable?.({ revision, position, operations })
    feed.publish({ revision, position, changes })
    return { revision, record: recordsOf(changes) }
  }

  async function settled(): Promise<void> {
    await last.catch(() => undefined)
    if (failure) refuse()
  }

  return {
    state,
    feed,
    forms,
    checked: options.checked,
    settled,
    append,
    async submit(command) {
      if (failure) refuse()

      const strayed = options.checked ? createTransitionCheck(state, command) : () => []
      let decision: Decision
      try {
        decision = decide(state, command)
      } catch (error) {
        // What it was refused for may not be durable yet.
        await settled()

        // A decision changes nothing, so its failed assertion need not end the process.
        if (error instanceof AssertionError && !options.checked) {
          throw new Error(`${command.type} failed`, { cause: error })
        }

        throw error
      }

      const { writes, outcome } = decision
      if (command.dryRun) {
        encode(writes)
        return { outcome, revision: state.revision, record: recordsOf(writes) }
      }

      if (writes.length === 0) {
        // Nothing to write, but what it saw may not be durable yet.
        const { revision } = state
        await settled()
        return { outcome, revision, record: recordsOf(writes) }
      }

      return { outcome, ...(await writeAudited(command, decision, strayed)) }
    },
    async stop() {
      failure ??= new KeelsonError('UNAVAILABLE', 'the coordinator is stopping')
      await last.catch(() => undefined)
      feed.end(failure)
    },
  }
}

/**
 * A transaction's schema version: the cluster's, or the new one if the transaction changes it. A
 * cluster that is being created has none yet.
 */
function formOf(writes: readonly Write[], state: StateView, forms: RecordSchemas): number {
  const change = writes.find((write) => write.kind === 'cluster')
  const info = change ? change.value : state.cluster.get('info')
  return info?.forms?.written ?? forms.oldestWritable
}

function operation(write: Write, forms: RecordSchemas, form: number): Operation {
  const key = recordKey(write.kind, write.id)
  return write.value === undefined
    ? { type: 'delete', key }
    : { type: 'put', key, value: forms.encode(write, form) }
}

/** The write with its record as the state holds it, that is with its resource version. */
function stamped(state: StateView, write: Write): Write {
  if (write.value === undefined) return write
  return { ...write, value: state.table(write.kind).get(write.id) } as Write
}

function recordsOf(writes: readonly Write[]): Committed['record'] {
  return (kind, id) => writes.find((item) => item.kind === kind && item.id === id)?.value as never
}

function assertSound(state: StateView, strayed: readonly string[]): void {
  assert(strayed.length === 0, `operations went astray: ${strayed.join('; ')}`)
  const violations = checkInvariants(state)
  assert(
    violations.length === 0,
    `broken invariants: ${violations.map((v) => `${v.rule} ${v.subject}: ${v.message}`).join('; ')}`,
  )
}
