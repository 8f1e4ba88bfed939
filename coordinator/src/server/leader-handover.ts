/** Hands leadership to a standby when the leader's node is in maintenance mode. */
import { type ReconcileLoop, startReconcileLoop } from '@keelson/shared/runtime'
import { readControlPlane } from '../api/index.ts'
import type { StateView } from '../state/index.ts'
import type { CoordinatorDeps } from './dependencies.ts'
import type { Terms } from './terms.ts'

const PERIOD_MS = 2_000
/** A standby that cannot take over must not cause elections for the whole maintenance. */
const MAX_ATTEMPTS = 2

/** `address` is this coordinator's name in the election. */
export function startLeaderHandover(
  { clock, log, rng }: Pick<CoordinatorDeps, 'clock' | 'log' | 'rng'>,
  terms: Terms,
  address: string,
): ReconcileLoop {
  let attempts = { maintenanceUntil: 0, count: 0 }

  async function pass(): Promise<void> {
    if (!terms.isLeading()) return

    const term = terms.current()
    const { state } = term.pipeline
    if (![...state.nodes.values()].some(({ status }) => status.maintenanceUntil)) return

    const { running } = await readControlPlane(term)
    const node = running.find((one) => one.address === address)?.node ?? ''
    const maintenanceUntil = state.nodes.get(node)?.status.maintenanceUntil
    // The VMs leave first, because a leader change would delay their migrations.
    if (!maintenanceUntil || state.runningOperation('NodeDrain', `node/${node}`)) return
    if (!running.some((one) => one.revision > 0 && staysUp(state, one.node))) return
    if (attempts.maintenanceUntil !== maintenanceUntil) attempts = { maintenanceUntil, count: 0 }
    if (attempts.count++ >= MAX_ATTEMPTS) return

    log.info({ node }, 'handing leadership over for maintenance')
    terms.stepDown()
  }

  return startReconcileLoop({
    name: 'leader-handover',
    clock,
    rng,
    periodMs: PERIOD_MS,
    pass,
    onError: (err) => log.debug({ err }, 'cannot look for a standby'),
  })
}

function staysUp(state: StateView, node = ''): boolean {
  return state.nodes.get(node)?.status.maintenanceUntil === undefined
}
