/**
 * Writes the desired state to OVN's databases. Everything goes in one transaction. If that is
 * refused, networks and routers are written separately, so that a bad one blocks no other.
 */
import { isCode } from '@keelson/shared/errors'
import type { Operation, OvsDatabase } from '../ovsdb/index.ts'
import type { DesiredNetworking } from './desired-state.ts'
import { NORTHBOUND, type NorthboundPart, northboundParts } from './northbound/index.ts'
import { requireTables } from './ovn.ts'
import { rowChanges } from './row-diff.ts'
import { remotePorts, SOUTHBOUND, southboundChanges, unboundPorts } from './southbound.ts'

/** The result of writing to one database. */
export interface Written {
  /** The number of operations that were applied. */
  readonly changes: number
  /** Why the database refuses the changes of a network or router, by its UID. */
  readonly refused: ReadonlyMap<string, string>
}

/** The part with everything that no desired network or router claims, such as a deleted router. */
export const REST: NorthboundPart = { uid: '', rows: [], clears: [] }
/** The tables that filter packets. */
const FIREWALL = new Set(['Port_Group', 'ACL', 'Address_Set'])

/** Writes the rows of all networks and routers. */
export async function writeNorthbound(
  north: OvsDatabase,
  wanted: DesiredNetworking,
  node: string,
): Promise<Written> {
  const tables = () => requireTables(north, NORTHBOUND)
  const parts = [...northboundParts(tables(), wanted, node), REST]
  const all = parts.flatMap(({ rows }) => rows)

  function changesOf(some: readonly NorthboundPart[], isMeant: (table: string) => boolean) {
    const cleared = new Set(some.flatMap(({ clears }) => clears))
    const hasRest = some.includes(REST)
    return rowChanges(tables(), all, {
      rows: some.flatMap(({ rows }) => rows).filter(({ table }) => isMeant(table)),
      deletes: ({ network, table }) =>
        isMeant(table) && (network === undefined ? hasRest : cleared.has(network)),
    })
  }

  // A network is written as a whole, so that no new port is ever without its firewall.
  const whole = await writeParts(north, parts, (some) => changesOf(some, () => true))

  // The ports that a refused network already has still get their new rules.
  const firewalls = await writeParts(
    north,
    parts.filter(({ uid }) => whole.refused.has(uid)),
    (some) => changesOf(some, (table) => FIREWALL.has(table)),
  )

  return { ...whole, changes: whole.changes + firewalls.changes }
}

/** Binds the remote ports. `unbound` names the networks and routers that still lack a binding. */
export async function writeSouthbound(
  south: OvsDatabase,
  wanted: DesiredNetworking,
  node: string,
): Promise<Written & { readonly unbound: readonly string[] }> {
  const tables = () => requireTables(south, SOUTHBOUND)
  const ports = remotePorts(wanted, node)
  const parts = [...new Set(ports.map(({ owner }) => owner)), REST.uid].map((uid) => ({ uid }))

  // A binding that appears during the transaction is not written by it.
  const unbound = unboundPorts(tables(), ports).map(({ owner }) => owner)
  const written = await writeParts(south, parts, (some) => {
    const owners = new Set(some.map(({ uid }) => uid))
    return southboundChanges(tables(), ports, (owner) => owners.has(owner ?? REST.uid))
  })

  return { ...written, unbound }
}

/** Halves what is refused, so one bad part among many costs only a few transactions. */
async function writeParts<Part extends { readonly uid: string }>(
  database: OvsDatabase,
  parts: readonly Part[],
  changesOf: (some: readonly Part[]) => readonly Operation[],
): Promise<Written> {
  const operations = parts.length > 0 ? changesOf(parts) : []
  try {
    if (operations.length > 0) await database.transact(operations)
    return { changes: operations.length, refused: new Map() }
  } catch (error) {
    if (!isCode(error, 'FAILED_PRECONDITION')) throw error

    if (parts.length === 1) {
      return { changes: 0, refused: new Map([[parts[0]!.uid, (error as Error).message]]) }
    }
  }

  const half = Math.ceil(parts.length / 2)
  const first = await writeParts(database, parts.slice(0, half), changesOf)
  const second = await writeParts(database, parts.slice(half), changesOf)
  return {
    changes: first.changes + second.changes,
    refused: new Map([...first.refused, ...second.refused]),
  }
}
