/** Reads what `cluster status` would show. */
import { collectFindings } from '@keelson/coordinator/api'
import { failureTolerance } from '@keelson/coordinator/kinds'
import type { StateView } from '@keelson/coordinator/state'
import type { FailureTolerance, Finding } from '@keelson/shared/model'
import type { World } from '../world.ts'

/** The coordinator's view of the cluster. */
export interface Status {
  readonly state: StateView
  readonly findings: readonly Finding[]
  tolerance(): FailureTolerance | undefined
}

const STORE = {
  engine: 'memory',
  location: '',
  revision: 0,
  keys: 0,
  sizeBytes: 0,
} as const

/** Undefined while no coordinator serves. */
export function readStatus(world: World): Status | undefined {
  const state = world.state()
  if (!state) return undefined

  const times = { now: world.clock.now(), caExpiresAt: Number.MAX_SAFE_INTEGER }
  return {
    state,
    findings: collectFindings(world.coordinator()!(), STORE, times),
    // The simulated coordinator runs on none of the nodes.
    tolerance: () => failureTolerance(state, { coordinators: [], voters: [] }),
  }
}
