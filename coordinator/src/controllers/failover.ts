/** Controller that times how long each VM has been without quorum, and then fails it over. */
import {
  asOnHolderWithoutQuorum,
  failoverDelayMs,
  hasStaleDiskCondition,
  vmsWithoutQuorum,
} from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import { isolate, tryInspectRecord } from './isolation.ts'
import { failOver, refreshVms, type VmDeps } from './vms.ts'

/** The precision of the failover delay. */
export const FAILOVER_PERIOD_MS = 500

/** Between attempts to place a VM that fits nowhere. */
const RETRY_MS = 5_000

/** An uninterrupted time without quorum. A new leader starts counting from zero. */
interface Outage {
  readonly id: string
  readonly since: number
  retryAt: number
}

/** Returns one pass of the controller. */
export function createFailoverController(deps: VmDeps): () => Promise<void> {
  const { clock } = deps
  const { state } = deps.pipeline
  const changedVolumes = state.table('volume').follow?.() ?? new Set<string>()
  let outages = new Map<string, Outage>()

  async function refreshReadiness(): Promise<void> {
    const users = new Set([...changedVolumes].flatMap((name) => [...state.nodeIndex.vmsOf(name)]))
    changedVolumes.clear()

    const stale = [...users].filter((name) =>
      tryInspectRecord(deps, `vm/${name}`, () => hasStaleDiskCondition(state, name)),
    )

    await refreshVms(deps, stale)
  }

  function currentOutage(name: string, now: number): Outage {
    const id = outageId(state, name)
    const known = outages.get(name)
    return known?.id === id ? known : { id, since: now, retryAt: now }
  }

  async function failOverIfDue(name: string, outage: Outage, now: number): Promise<void> {
    const vm = state.virtualMachines.get(name)
    // The state may have changed while the VMs before this one were moved.
    if (!vm || outageId(state, name) !== outage.id) return

    if (
      now - outage.since < failoverDelayMs(state, asOnHolderWithoutQuorum(state, vm) ?? vm) ||
      now < outage.retryAt
    ) {
      return
    }

    outage.retryAt = now + RETRY_MS
    await failOver(deps, { name, isOutvoted: true })
  }

  return async () => {
    await refreshReadiness()

    // Monotonic time, because setting the clock forward must not shorten the delay.
    const now = clock.elapsed?.() ?? clock.now()
    outages = new Map(vmsWithoutQuorum(state).map((name) => [name, currentOutage(name, now)]))

    for (const [name, outage] of outages) {
      await isolate(deps, `vm/${name}`, () => failOverIfDue(name, outage, now))
    }
  }
}

/** Any contact with a coordinator restarts the node's countdown, so it must restart ours too. */
function outageId(state: StateView, name: string): string {
  const vm = state.virtualMachines.get(name)!
  const { meta, status } = asOnHolderWithoutQuorum(state, vm) ?? vm
  const { offlineSince, phase } = state.nodes.get(status.node)?.status ?? {}
  return `${meta.uid} ${status.node} ${phase} ${offlineSince}`
}
