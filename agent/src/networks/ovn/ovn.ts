/**
 * Runs a node's OVN instance: starts its daemons and keeps live copies of the northbound and
 * southbound databases.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { Rng } from '@keelson/shared/runtime'
import { type OvsDatabase, type OvsTables, openOvsDatabase } from '../ovsdb/index.ts'
import { createDaemons, type DaemonOptions } from './daemons.ts'
import { NORTHBOUND, NORTHBOUND_COLUMNS } from './northbound/index.ts'
import { SOUTHBOUND, SOUTHBOUND_COLUMNS } from './southbound.ts'

/** Both databases, while their servers answer. */
export interface OvnDatabases {
  readonly north: OvsDatabase
  readonly south: OvsDatabase
  /** A daemon had to be started: it has carried out nothing yet. */
  readonly isFresh: boolean
}

/** A node's OVN instance. */
export interface Ovn {
  /** Whether all its programs are installed. */
  isInstalled(): Promise<boolean>
  /** Whether any part of the instance exists on the node. */
  isThere(): Promise<boolean>
  /** Starts what does not run. Raises UNAVAILABLE when a database does not answer. */
  open(signal: AbortSignal): Promise<OvnDatabases>
  /** Ends everything and forgets it. */
  remove(): Promise<void>
  /** Lets go of it; the daemons go on. */
  stop(): Promise<void>
}

/** What it is made with. */
export interface OvnOptions extends DaemonOptions {
  readonly rng: Rng
  /** A database has changed, or its server has gone. */
  readonly onChange: () => void
}

/** Creates this node's OVN instance, without starting it. */
export function createOvn(options: OvnOptions): Ovn {
  const { clock, onChange, rng, runDirectory } = options
  const daemons = createDaemons(options)
  let copies: Omit<OvnDatabases, 'isFresh'> | undefined

  async function close(): Promise<void> {
    const { north, south } = copies ?? {}
    copies = undefined
    await Promise.all([north?.stop(), south?.stop()])
  }

  return {
    isInstalled: daemons.areInstalled,
    isThere: daemons.areThere,
    async open(signal) {
      const isFresh = await daemons.start(signal)
      // A copy that has lost its server waits longer and longer until it tries again.
      if (isFresh) await close()

      const follow = { clock, rng, onChange }
      copies ??= {
        north: openOvsDatabase({
          path: `${runDirectory}/nb.sock`,
          name: NORTHBOUND,
          columns: NORTHBOUND_COLUMNS,
          ...follow,
        }),
        south: openOvsDatabase({
          path: `${runDirectory}/sb.sock`,
          name: SOUTHBOUND,
          columns: SOUTHBOUND_COLUMNS,
          ...follow,
        }),
      }
      await Promise.all([copies.north.tried, copies.south.tried])
      return { ...copies, isFresh }
    },
    async remove() {
      await close()
      await daemons.remove()
    },
    stop: close,
  }
}

/** What a database holds. Raises UNAVAILABLE when its server does not answer. */
export function requireTables(database: OvsDatabase, name: string): OvsTables {
  const tables = database.tables()
  if (tables) return tables
  throw new KeelsonError('UNAVAILABLE', `the database ${name} does not answer`)
}
