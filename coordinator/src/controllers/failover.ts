/**
 * Controller that times how long each VM has been without quorum. Then it fails the VM over, or
 * finishes its stop or deletion.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import {
  asOnHolderWithoutQuorum,
  asStoppingOnOfflineNode,
  failoverDelayMs,
  failoverHeadStartMs,
  hasStaleDiskCondition,
  isCutOffFromPeers,
  stopsWithoutQuorum,
  vmsWithoutQuorum,
} from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import { isolate, tryInspectRecord } from './isolation.ts'
import { failOver, finishStop, refreshVms, type VmDeps } from './vms.ts'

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
  /** By VM, since when the peers of its node have lost that node, which may still be Online. */
  const cutOff = new Map<string, { readonly node: string; readonly since: number }>()

  // Monotonic time, because setting the clock forward must not shorten the delay.
  const elapsed = (): number => clock.elapsed?.() ?? clock.now()

  function trackCutOff(name: string): void {
    const vm = state.virtualMachines.get(name)
    if (!vm || !isCutOffFromPeers(state, vm)) {
      cutOff.delete(name)
    } else if (cutOff.get(name)?.node !== vm.status.node) {
      cutOff.set(name, { node: vm.status.node, since: elapsed() })
    }
  }

  async function followVolumes(): Promise<void> {
    const users = new Set([...changedVolumes].flatMap((name) => [...state.nodeIndex.vmsOf(name)]))
    changedVolumes.clear()

    for (const name of new Set([...users, ...cutOff.keys()])) {
      tryInspectRecord(deps, `vm/${name}`, () => trackCutOff(name))
    }

    const stale = [...users].filter((name) =>
      tryInspectRecord(deps, `vm/${name}`, () => hasStaleDiskCondition(state, name)),
    )

    await refreshVms(deps, stale)
  }

  function currentOutage(name: string, now: number): Outage {
    const id = outageId(state, name)
    const known = outages.get(name)
    if (known?.id === id) return known

    // The node's countdown began when it lost its peers, which is usually before it was Offline.
    const vm = asOnFailedNode(state, state.virtualMachines.get(name)!)
    const lost = cutOff.get(name)
    const cutOffAt = lost?.node === vm.status.node ? lost.since : now
    return { id, since: Math.max(cutOffAt, now - failoverHeadStartMs(state, vm)), retryAt: now }
  }

  async function failOverIfDue(name: string, outage: Outage, now: number): Promise<void> {
    const vm = state.virtualMachines.get(name)
    // The state may have changed while the VMs before this one were moved.
    if (!vm || outageId(state, name) !== outage.id) return

    const isDue = now - outage.since >= failoverDelayMs(state, asOnFailedNode(state, vm))
    if (!isDue || now < outage.retryAt) return

    outage.retryAt = now + RETRY_MS

    const release = asStoppingOnOfflineNode(state, vm) ? finishStop : failOver
    await release(deps, { name, isOutvoted: true })
  }

  return async () => {
    await followVolumes()

    const now = elapsed()
    const names = [...vmsWithoutQuorum(state), ...stopsWithoutQuorum(state)]
    outages = new Map(names.map((name) => [name, currentOutage(name, now)]))

    for (const [name, outage] of outages) {
      await isolate(deps, `vm/${name}`, () => failOverIfDue(name, outage, now))
    }
  }
}

/** The VM with the node that has to be fenced, which may be one that it has left. */
function asOnFailedNode(state: StateView, vm: VirtualMachine): VirtualMachine {
  return asStoppingOnOfflineNode(state, vm) ?? asOnHolderWithoutQuorum(state, vm) ?? vm
}

/** Any contact with a coordinator sets the node's countdown back, so it must restart ours. */
function outageId(state: StateView, name: string): string {
  const vm = state.virtualMachines.get(name)!
  const { meta, status } = asOnFailedNode(state, vm)
  const { offlineSince, phase } = state.nodes.get(status.node)?.status ?? {}
  return `${meta.uid} ${status.node} ${phase} ${offlineSince}`
}
