/**
 * Derives how long a VM must be without quorum before it fails over. The delay has to outlast the
 * self-fencing timeout that its node really uses, which can differ from the current setting.
 */
import type { VirtualMachine } from '@keelson/shared/model'
import {
  DEFAULT_FAILOVER_AFTER_MS,
  type ItemSpec,
  QUORUM_PING_SECONDS,
  SESSION_DETECTION_MS,
  selfFenceAfterMs,
  WATCHDOG_SERVICE_CAPABILITY,
  WATCHDOG_TICK_MS,
} from '@keelson/shared/node-items'
import type { Draft, StateView } from '../../../state/index.ts'
import { type Assignment, assignmentRecordId } from '../../common/assignment.ts'
import { LIBVIRT } from './libvirt.ts'

/**
 * The minimum delay without the watchdog service, when only the agent self-fences. It is twice the
 * fixed self-fencing timeout that applies to KubeVirt VMs.
 */
const AGENT_ONLY_DELAY_MS = 60_000
/** DRBD's default `ping-timeout`, in tenths of a second. */
const DEFAULT_PING_TIMEOUT = 5

/** The value of the setting `vm.failover-after`. */
export function failoverAfterMs(state: StateView): number {
  return state.cluster.get('info')?.failover?.afterMs ?? DEFAULT_FAILOVER_AFTER_MS
}

/**
 * Stores the setting `vm.failover-after` under a new revision, which each node acknowledges. Also
 * records the longest delay ever set, because a node that has not acknowledged the revision may
 * still be using any earlier delay.
 */
export function setFailoverAfter(draft: Draft, afterMs: number): void {
  const info = draft.get('cluster', 'info')!
  const { longestMs = DEFAULT_FAILOVER_AFTER_MS, revision = 0 } = info.failover ?? {}

  const failover = {
    afterMs,
    // Unlike a counter, the time does not repeat after a restore of the cluster state.
    revision: Math.max(revision + 1, draft.stamp.now),
    longestMs: Math.max(longestMs, afterMs),
  }

  draft.put('cluster', 'info', { ...info, failover })
  draft.event('Normal', 'SettingsChanged', 'cluster/info', `vm.failover-after ${afterMs / 1_000}s`)
}

/**
 * The value and revision of `vm.failover-after` to send to nodes; undefined if it was never set.
 */
export function desiredFailover(state: StateView): ItemSpec<'machine'>['failover'] {
  const failover = state.cluster.get('info')?.failover
  return failover && { afterMs: failover.afterMs, revision: failover.revision }
}

/** Records which revision of the setting `vm.failover-after` a node has acknowledged for a VM. */
export function recordFailoverRevision(
  draft: Draft,
  assignment: Assignment,
  failoverRevision: number | undefined,
): void {
  const id = assignmentRecordId(assignment.node, assignment)
  const record = draft.get('hostItem', id)
  if (record && failoverRevision !== undefined && failoverRevision !== record.failoverRevision) {
    draft.put('hostItem', id, { ...record, failoverRevision })
  }
}

/**
 * How long the VM's node must be without quorum before the VM may start elsewhere. The delay is at
 * least the setting `vm.failover-after`. It also covers the time that the isolated node needs to
 * notice the loss and kill its guest, or the VM could run twice.
 */
export function failoverDelayMs(state: StateView, vm: VirtualMachine): number {
  const settingMs = longestSettingOnNode(state, vm)

  // The watchdog polls once per tick, and waits up to one more tick for the kernel's answer.
  const killedAfterMs = detectionMs(state, vm) + selfFenceAfterMs(settingMs) + 2 * WATCHDOG_TICK_MS
  const minimumMs = hasWatchdogService(state, vm) ? 0 : AGENT_ONLY_DELAY_MS

  return Math.max(settingMs, killedAfterMs, minimumMs)
}

/**
 * The longest value of `vm.failover-after` that the VM's node may be using. A node that has not
 * acknowledged the current value may still use any earlier value.
 */
function longestSettingOnNode(state: StateView, { meta, status }: VirtualMachine): number {
  const failover = state.cluster.get('info')?.failover
  // The timeout of other engines' VMs does not depend on the setting.
  if (!failover || status.engine?.name !== LIBVIRT) return failoverAfterMs(state)

  const id = assignmentRecordId(status.node, { kind: 'machine', name: meta.name })
  const isAcknowledged = state.table('hostItem').get(id)?.failoverRevision === failover.revision
  return isAcknowledged ? failover.afterMs : failover.longestMs
}

/**
 * The longest time that an isolated node needs to notice that it has lost both its coordinator
 * session and DRBD quorum on the VM's volumes. Its self-fencing countdown starts only then.
 */
function detectionMs(state: StateView, { status }: VirtualMachine): number {
  const pingsMs = status.disks.map(({ volume }) => {
    const storageClass = state.classes.get(state.volumes.get(volume)?.spec.storageClass ?? '')
    const options = storageClass?.spec.replication?.options ?? {}
    const intervalSeconds = Number(options['net.ping-int']) || QUORUM_PING_SECONDS
    const timeoutTenths = Number(options['net.ping-timeout']) || DEFAULT_PING_TIMEOUT

    // DRBD skips a ping if data has arrived during the interval, so up to two intervals can pass.
    return 2 * intervalSeconds * 1_000 + timeoutTenths * 100
  })

  return Math.max(SESSION_DETECTION_MS, ...pingsMs)
}

function hasWatchdogService(state: StateView, { status }: VirtualMachine): boolean {
  const capabilities = state.nodes.get(status.node)?.status.capabilities ?? []
  return status.engine?.name === LIBVIRT && capabilities.includes(WATCHDOG_SERVICE_CAPABILITY)
}
