/** Finds the load balancer backends on this node that fail OVN's health checks. */
import type { OvsTables } from '../ovsdb/index.ts'
import type { Router } from './desired-state.ts'
import { formatEndpoint } from './northbound/index.ts'

/** The address and port of each failing backend, by router UID. */
export function findUnhealthyBackends(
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
      return [uid, own.map(({ ip, port }) => formatEndpoint(String(ip), port)).sort()]
    }),
  )
}
