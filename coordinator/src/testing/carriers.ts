/** Test helper that finds the assignment controller's pending work. */
import { type Carrier, untoldOf, unwantedItems } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'

const TABLES = { network: 'network', router: 'router', machine: 'virtualMachine' } as const

/** All missing, outdated and unwanted assignments of VMs, networks and routers. */
export function untoldCarriers(state: StateView): readonly Carrier[] {
  const things = (['network', 'router', 'machine'] as const).flatMap((kind) =>
    state
      .table(TABLES[kind])
      .sortedIds()
      .map((name) => ({ kind, name })),
  )
  return [...untoldOf(state, things), ...unwantedItems(state)]
}
