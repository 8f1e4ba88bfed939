/**
 * A live copy of an OVSDB database, updated by the server and reloaded after a reconnect. A
 * transaction's changes are in the copy before its response arrives.
 */
import { KeelsonError } from '@keelson/shared/errors'
import { type Clock, type Rng, startReconcileLoop } from '@keelson/shared/runtime'
import { type Connection, connect } from './connection.ts'
import type { OvsRow } from './values.ts'

/** Rows by UUID, by table. */
export type OvsTables = ReadonlyMap<string, ReadonlyMap<string, OvsRow>>

/** One operation of a transaction, see RFC 7047, section 5.2. */
export type Operation = { readonly op: string } & Readonly<Record<string, unknown>>

/** A database, and whether its server answers. */
export interface OvsDatabase {
  /** Undefined while no server answers. */
  tables(): OvsTables | undefined
  /** Resolves when the first try to reach the server has ended, however it did. */
  readonly tried: Promise<void>
  /**
   * Applies the operations atomically. Throws UNAVAILABLE if the server is unreachable or
   * disconnects (the outcome is then unknown), ABORTED if a `wait` condition fails, and
   * FAILED_PRECONDITION if the database rejects them.
   */
  transact(operations: readonly Operation[]): Promise<void>
  stop(): Promise<void>
}

/** What a database is opened with. */
export interface OvsDatabaseOptions {
  /** Path of the server's socket. */
  readonly path: string
  /** Name of the database, such as "Open_vSwitch". */
  readonly name: string
  /** Columns to be copied, by table. */
  readonly columns: Readonly<Record<string, readonly string[]>>
  readonly clock: Clock
  readonly rng: Rng
  /** The tables have changed, or the server answers, or no more. */
  readonly onChange: () => void
}

/** How often a server that says nothing is asked whether it is there. */
const PERIOD_MS = 15_000
/** Waits for a server that is not there. */
const BACKOFF = { initialMs: 200, maximumMs: 10_000 }

type MutableTables = Map<string, Map<string, OvsRow>>
type TableUpdates = Readonly<
  Record<string, Readonly<Record<string, { readonly new?: OvsRow } | undefined>>>
>

/** Opens a database; its server may come and go. */
export function openOvsDatabase(options: OvsDatabaseOptions): OvsDatabase {
  const { clock, columns, name, onChange, path, rng } = options
  let connection: Connection | undefined
  let tables: MutableTables | undefined
  const { promise: tried, resolve: endTry } = Promise.withResolvers<void>()

  async function open(): Promise<void> {
    /** What comes in the same moment as the whole, and belongs after it. */
    const early: TableUpdates[] = []
    const next = await connect({
      path,
      clock,
      onNotice(method, params) {
        if (method !== 'update') return

        const update = params[1] as TableUpdates
        if (tables === undefined) {
          early.push(update)
        } else {
          apply(tables, update)
          onChange()
        }
      },
      onEnd() {
        if (connection !== next) return

        connection = undefined
        tables = undefined
        onChange()
        loop.trigger()
      },
    })

    const requests = Object.entries(columns).map(([table, names]) => [table, { columns: names }])
    connection = next

    try {
      const whole = await next.call('monitor', [name, null, Object.fromEntries(requests)])
      tables = [whole as TableUpdates, ...early].reduce(apply, new Map())
    } catch (error) {
      next.close()
      throw error
    }

    onChange()
  }

  const loop = startReconcileLoop({
    name: `the copy of ${name}`,
    clock,
    rng,
    periodMs: PERIOD_MS,
    backoff: BACKOFF,
    async pass(signal) {
      if (connection === undefined) await open().finally(endTry)
      else await connection.call('echo', [])
      if (signal.aborted) connection?.close()
    },
  })

  return {
    tables: () => tables,
    tried,
    async transact(operations) {
      if (connection === undefined || tables === undefined) {
        throw new KeelsonError('UNAVAILABLE', `no database server answers at ${path}`)
      }

      const results = await connection.call('transact', [name, ...operations])

      // A transaction that was refused is an answer like any other, with an error in its list.
      const failure = (results as (Failure | null)[]).find((result) => result?.error)
      if (!failure) return

      if (failure.error === 'timed out') {
        throw new KeelsonError(
          'ABORTED',
          `database ${name} changed concurrently or has not reached the expected state`,
        )
      }

      const why = [failure.error, failure.details].filter(Boolean).join(': ')
      throw new KeelsonError('FAILED_PRECONDITION', `${name} refuses the change: ${why}`)
    },
    async stop() {
      const stopped = loop.stop()
      connection?.close()
      await stopped
    },
  }
}

interface Failure {
  readonly error?: string
  readonly details?: string
}

/** An update has whole rows; a row without a new content is gone. */
function apply(tables: MutableTables, updates: TableUpdates): MutableTables {
  for (const [table, rows] of Object.entries(updates)) {
    const own = tables.get(table) ?? new Map<string, OvsRow>()
    tables.set(table, own)

    for (const [uuid, row] of Object.entries(rows)) {
      if (row?.new === undefined) own.delete(uuid)
      else own.set(uuid, row.new)
    }
  }

  return tables
}
