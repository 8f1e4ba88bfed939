/** Guests of this host that do not answer where load balancers have asked them. */
import type { OvsTables } from '../ovsdb/index.ts'
import type { Router } from './desired-state.ts'
import { endOf } from './northbound/index.ts'

/** Ends as documents have them, by the uids of their routers. */
export function silentEnds(
  tables: OvsTables,
  routers: readonly Router[],
): ReadonlyMap<string, readonly string[]> {
  const silent = [...(tables.get('Service_Monitor')?.values() ?? [])].filter(
    // Until there is an answer, or none for long enough, nothing is said.
    ({ status }) => status === 'offline' || status === 'error',
  )
  if (silent.length === 0) return new Map()
  return new Map(
    routers.map(({ interfaces, uid }) => {
      const ports = new Set(
        interfaces.flatMap(({ network }) => network.ports.map((one) => one.uid)),
      )
      const own = silent.filter(({ logical_port }) => ports.has(String(logical_port)))
      return [uid, own.map(({ ip, port }) => endOf(String(ip), port)).sort()]
    }),
  )
}
