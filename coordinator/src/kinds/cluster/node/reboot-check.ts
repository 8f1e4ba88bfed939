/**
 * Checks whether a node can reboot safely: every volume stays usable, no running work is
 * interrupted, and no sole up-to-date replica goes offline.
 */

import {
  formatSize,
  isConsistencyGroupOpen,
  isDiskful,
  type PeerState,
  type Replica,
  type Volume,
} from '@keelson/shared/model'
import { canProveWritesWithout, dataReplicas, type StateView } from '../../../state/index.ts'
import { findNode } from '../../common/lookup.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { showsAllWrites } from '../../storage/replica/current-replicas.ts'
import { transfersOn } from '../../storage/replica/transfer.ts'

/** A reason against a reboot: the text before the affected resources' names, and the remedy. */
type Harm = readonly [problem: string, help: string]

/** The phases in which a reboot of its node would interrupt a VM. */
const RUNNING_PHASES: ReadonlySet<string> = new Set([
  'Starting',
  'Running',
  'Migrating',
  'Stopping',
])

const MAX_LISTED = 10

/** Reasons against a reboot of the node, one sentence each; none if it does no harm. */
export function whyNotReboot(state: StateView, name: string): readonly string[] {
  const { phase } = findNode(state, name).status
  if (phase === 'Offline') {
    return [`${name} is offline, so its state is unknown; bring its agent back first`]
  }

  const vms = [...state.nodeIndex.vmsOn(name)].filter((vm) => {
    const { status } = state.virtualMachines.get(vm)!
    return RUNNING_PHASES.has(status.phase) && [status.node, status.targetNode].includes(name)
  })

  const volumeReasons = harmToVolumes(state, name)
  const transfers = transfersOn(state, name).map(({ id }) => id)
  const snapshotsInProgress = [...state.nodeIndex.snapshotsOn(name)].filter((id) =>
    isConsistencyGroupOpen(state.snapshots.get(id)!),
  )

  return [
    // For example: "n1 runs virtual machine web; move it away or stop it".
    ...formatReason([`${name} runs`, 'move it away or stop it'], 'virtual machine', vms),
    ...volumeReasons,
    ...formatReason(
      [`${name} transfers data for`, 'wait for it, or cancel it'],
      'operation',
      transfers,
    ),
    ...formatReason(
      [`${name} takes part in`, 'wait until it is taken'],
      'snapshot',
      snapshotsInProgress,
    ),
  ]
}

/** Describes how a reboot would harm the node's volumes, in one sentence per distinct problem. */
function harmToVolumes(state: StateView, node: string): string[] {
  // Group the volumes by harm, which is a [problem, remedy] pair of texts.
  const harms = new Map<string, { readonly harm: Harm; readonly volumes: string[] }>()
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    // A cached image is downloaded again when it is needed.
    if (isImageCopy(name)) continue

    const harm = harmTo(state, state.volumes.get(name)!, node)
    if (!harm) continue

    const key = harm.join()
    const group = harms.get(key) ?? { harm, volumes: [] }
    group.volumes.push(name)
    harms.set(key, group)
  }

  return [...harms.values()].flatMap(({ harm, volumes }) => formatReason(harm, 'volume', volumes))
}

/**
 * Builds a sentence such as "n1 uses volumes a, b; stop its workload and detach it". Returns it as
 * a one-element list, or an empty list if there are no names.
 */
function formatReason([problem, help]: Harm, kind: string, names: readonly string[]): string[] {
  if (names.length === 0) return []

  const shown = [...names].sort().slice(0, MAX_LISTED).join(', ')
  const more = names.length > MAX_LISTED ? ` and ${names.length - MAX_LISTED} more` : ''
  return [`${problem} ${kind}${names.length > 1 ? 's' : ''} ${shown}${more}; ${help}`]
}

/** The most serious harm that a reboot of the node would do to the volume. */
function harmTo(state: StateView, volume: Volume, node: string): Harm | undefined {
  const local = volume.status.replicas.find((replica) => replica.node === node)!
  if (volume.meta.deletionRequestedAt !== undefined || local.phase === 'Deleting') return undefined

  return (
    harmToData(state, volume, local) ??
    harmToWorkload(volume, local) ??
    harmToProof(state, volume, local) ??
    harmToResyncs(local)
  )
}

/**
 * Returns [problem, remedy] if rebooting the node of the `local` replica would take the volume's
 * newest data offline. The caller completes the problem by appending, for example, " volume db".
 */
function harmToData(state: StateView, volume: Volume, local: Replica): Harm | undefined {
  if (!isDiskful(local)) return undefined

  const others = dataReplicas(volume).filter((other) => other !== local)
  if (others.length === 0) {
    return ['no other node has a replica of', 'add a replica elsewhere, or move it away']
  }

  const hasAllWrites = (other: Replica): boolean =>
    isReadyAndOnline(state, other) && showsAllWrites(state, volume, other)
  if (others.some(hasAllWrites)) return undefined

  return [
    `${describeReplicas(state, others)}: no other node has the newest data of`,
    remedy(state, others),
  ]
}

function isReadyAndOnline(state: StateView, replica: Replica): boolean {
  return replica.phase === 'Ready' && !isOffline(state, replica)
}

function isOffline(state: StateView, { node }: Replica): boolean {
  return state.nodes.get(node)?.status.phase !== 'Online'
}

/**
 * Says why each of the given unusable replicas is unusable: "n2 is offline, n3 is Pending". A
 * replica that is online and Ready can only be in the list because it is outdated.
 */
function describeReplicas(state: StateView, replicas: readonly Replica[]): string {
  const descriptions = replicas.map((replica) => {
    const { node, phase } = replica
    if (isOffline(state, replica)) return `${node} is offline`
    return phase === 'Ready' ? `${node} is outdated` : `${node} is ${phase}`
  })

  return descriptions.join(', ')
}

/**
 * Advice for unusable replicas: bring their offline nodes back, or else wait until they are Ready.
 */
function remedy(state: StateView, replicas: readonly Replica[]): string {
  const offline = replicas.filter((replica) => isOffline(state, replica))
  const names = (offline.length > 0 ? offline : replicas).map(({ node }) => node).join(', ')
  return offline.length > 0 ? `bring ${names} back first` : `wait until it is Ready on ${names}`
}

/**
 * Returns [problem, remedy] against rebooting the replica's node if the volume is attached or
 * Primary there. The caller completes the problem: "n1 uses" + " volume db".
 */
function harmToWorkload({ status }: Volume, { node, replication }: Replica): Harm | undefined {
  const isAttached = status.attachments?.some((attachment) => attachment.node === node)
  if (!isAttached && replication?.role !== 'Primary') return undefined
  return [`${node} uses`, 'stop its workload and detach it']
}

/**
 * Returns [problem, remedy] if too few replicas would be left to prove that they have every write.
 * The caller completes the problem by appending, for example, " volume db".
 */
function harmToProof(state: StateView, volume: Volume, local: Replica): Harm | undefined {
  if (!isDiskful(local) || canProveWritesWithout(state, volume, [local.node])) return undefined

  const missing = dataReplicas(volume).filter(
    (other) => other !== local && !isReadyAndOnline(state, other),
  )

  // With all replicas Ready, the record is waiting for a writer, which does not run here.
  if (missing.length === 0) return undefined

  const problem = `${describeReplicas(state, missing)}: too few replicas would be left of`
  return [problem, remedy(state, missing)]
}

/**
 * Returns [problem, remedy] if rebooting the replica's node would interrupt a resync. The caller
 * completes the problem: "n1 is the resync source of n2 (1 GiB left) for" + " volume db".
 */
function harmToResyncs({ node, replication }: Replica): Harm | undefined {
  const syncTargets = replication?.peers.filter(isResyncingFromHere) ?? []
  if (syncTargets.length === 0) return undefined

  const descriptions = syncTargets.map(
    (peer) => `${peer.node} (${formatSize(peer.outOfSyncBytes)} left)`,
  )

  return [
    `${node} is the resync source of ${descriptions.join(', ')} for`,
    'wait for the resync to finish',
  ]
}

function isResyncingFromHere({ replication }: PeerState): boolean {
  return replication === 'SyncSource' || replication === 'PausedSyncS'
}
