/**
 * Derives how long a VM must be without quorum before it fails over. The delay has to outlast the
 * self-fencing timeout that its node really uses, which can differ from the current setting.
 */
import type { Replica, VirtualMachine } from '@keelson/shared/model'
import {
  countdownLeadMs,
  DEFAULT_FAILOVER_AFTER_MS,
  EARLY_COUNTDOWN_CAPABILITY,
  type ItemSpec,
  QUORUM_PING_SECONDS,
  SESSION_DETECTION_MS,
  selfFenceAfterMs,
  WATCHDOG_SERVICE_CAPABILITY,
  WATCHDOG_TICK_MS,
} from '@keelson/shared/node-items'
import type { Draft, StateView } from '../../../state/index.ts'
import { type Assignment, assignmentRecordId } from '../../common/assignment.ts'
import { isOnline } from '../../common/lookup.ts'
import { volumeOf } from '../../storage/volume/writers.ts'
import { LIBVIRT } from './libvirt.ts'

/**
 * The minimum delay without the watchdog service, when only the agent self-fences. It is twice the
 * fixed self-fencing timeout that applies to KubeVirt VMs.
 */
const AGENT_ONLY_DELAY_MS = 60_000
/** DRBD's default `ping-timeout`, in tenths of a second. */
const DEFAULT_PING_TIMEOUT = 5
/** The `ping-int` that an agent of 0.5.0 sets. */
const PREVIOUS_PING_SECONDS = 3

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
 * How long the VM's node must be without quorum before the VM may start elsewhere. The delay
 * follows the setting `vm.failover-after`. It also covers the time that the isolated node needs to
 * notice the loss and kill its guest, or the VM could run twice.
 */
export function failoverDelayMs(state: StateView, vm: VirtualMachine): number {
  const settingMs = longestSettingOnNode(state, vm)

  // The watchdog polls once per tick, and waits up to one more tick for the kernel's answer.
  const detectionMs = Math.max(quorumDetectionMs(state, vm), sessionDetectionMs(state, vm))
  const killedAfterMs = detectionMs + selfFenceAfterMs(settingMs) + 2 * WATCHDOG_TICK_MS
  const minimumMs = hasCapability(state, vm, WATCHDOG_SERVICE_CAPABILITY) ? 0 : AGENT_ONLY_DELAY_MS

  // The setting includes the time that the peers need to notice the failure.
  const noticedAfterMs = countsEarly(state, vm) ? pingDetectionMs(QUORUM_PING_SECONDS) : 0
  return Math.max(settingMs - noticedAfterMs, killedAfterMs, minimumMs)
}

/**
 * How much of the failover delay may pass before the VM's node is Offline, provided that it
 * `isCutOffFromPeers` by then. The rest covers a node that is late to notice its lost session.
 */
export function failoverHeadStartMs(state: StateView, vm: VirtualMachine): number {
  if (!countsEarly(state, vm) || isOnline(state, vm.status.node)) return 0
  return Math.max(0, quorumDetectionMs(state, vm) - sessionDetectionMs(state, vm))
}

/** Whether all other replicas of the VM's writable disks report that they have lost its node. */
export function isCutOffFromPeers(state: StateView, { spec, status }: VirtualMachine): boolean {
  const peers = spec.disks
    .filter(({ readOnly }) => !readOnly)
    .flatMap((disk) => state.volumes.get(volumeOf(disk))?.status.replicas ?? [])
    .filter(({ node }) => node !== status.node)

  // A peer that cannot report might still give the node quorum.
  const hasLostNode = ({ node, replication }: Replica): boolean =>
    isOnline(state, node) &&
    replication !== undefined &&
    !replication.peers.some((peer) => peer.node === status.node && peer.connection === 'Connected')

  return peers.length > 0 && peers.every(hasLostNode)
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

/** How much later than its peers an isolated node may notice that it has lost DRBD quorum. */
function quorumDetectionMs(state: StateView, vm: VirtualMachine): number {
  const defaultSeconds = countsEarly(state, vm) ? QUORUM_PING_SECONDS : PREVIOUS_PING_SECONDS
  const pingsMs = vm.status.disks.map(({ volume }) => {
    const storageClass = state.classes.get(state.volumes.get(volume)?.spec.storageClass ?? '')
    const options = storageClass?.spec.replication?.options ?? {}
    const intervalSeconds = Number(options['net.ping-int']) || defaultSeconds
    return pingDetectionMs(intervalSeconds, Number(options['net.ping-timeout']) || undefined)
  })

  return Math.max(0, ...pingsMs)
}

/** DRBD skips a ping if data has arrived during the interval, so up to two intervals can pass. */
function pingDetectionMs(intervalSeconds: number, timeoutTenths = DEFAULT_PING_TIMEOUT): number {
  return 2 * intervalSeconds * 1_000 + timeoutTenths * 100
}

/**
 * How long after it was marked Offline a node's countdown may begin, because it still believes in
 * its session. Negative if the countdown's lead more than makes up for that.
 */
function sessionDetectionMs(state: StateView, vm: VirtualMachine): number {
  const timeoutMs = selfFenceAfterMs(longestSettingOnNode(state, vm))
  return SESSION_DETECTION_MS - (countsEarly(state, vm) ? countdownLeadMs(timeoutMs) : 0)
}

/** Whether the node's countdown runs from the loss of quorum, even while it has a coordinator. */
function countsEarly(state: StateView, vm: VirtualMachine): boolean {
  const needed = [WATCHDOG_SERVICE_CAPABILITY, EARLY_COUNTDOWN_CAPABILITY]
  return needed.every((capability) => hasCapability(state, vm, capability))
}

/** Whether the VM's node has the capability, and applies it to this VM: only libvirt VMs count. */
function hasCapability(state: StateView, { status }: VirtualMachine, capability: string): boolean {
  const capabilities = state.nodes.get(status.node)?.status.capabilities ?? []
  return status.engine?.name === LIBVIRT && capabilities.includes(capability)
}
