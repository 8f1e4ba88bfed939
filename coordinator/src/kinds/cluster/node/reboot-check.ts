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
import { countVotes, needsQuorum, type StateView, votersOf } from '../../../state/index.ts'
import { findNode } from '../../common/lookup.ts'
import { isImageCopy } from '../../storage/image-copy/index.ts'
import { isConnected } from '../../storage/replica/connections.ts'
import { replicasNewerThan } from '../../storage/replica/newer-data.ts'
import { transfersOn } from '../../storage/replica/transfer.ts'

/** What a reboot would do to a volume: words before and after its name. */
type Harm = readonly [problem: string, help: string]

/** Stopped VMs need no node. */
const RUNNING: ReadonlySet<string> = new Set(['Starting', 'Running', 'Migrating', 'Stopping'])
/** Names in one sentence. */
const NAMES = 10

/** Reasons against a reboot of the node, one sentence each; none if it does no harm. */
export function whyNotReboot(state: StateView, name: string): readonly string[] {
  const { phase } = findNode(state, name).status
  if (phase === 'Offline') {
    return [`${name} is offline, so its state is unknown; bring its agent back first`]
  }

  const vms = [...state.nodeIndex.vmsOn(name)].filter((vm) => {
    const { status } = state.virtualMachines.get(vm)!
    return RUNNING.has(status.phase) && [status.node, status.targetNode].includes(name)
  })

  return [
    ...sentence([`${name} runs`, 'move it away or stop it'], 'virtual machine', vms),
    ...harmToVolumes(state, name),
    ...sentence(
      [`${name} transfers data for`, 'wait for it, or cancel it'],
      'operation',
      transfersOn(state, name).map(({ id }) => id),
    ),
    ...sentence(
      [`${name} takes part in`, 'wait until it is taken'],
      'snapshot',
      [...state.nodeIndex.snapshotsOn(name)].filter((id) =>
        isConsistencyGroupOpen(state.snapshots.get(id)!),
      ),
    ),
  ]
}

/** Volumes with the same trouble share a sentence. */
function harmToVolumes(state: StateView, node: string): string[] {
  const harms = new Map<string, { readonly harm: Harm; readonly volumes: string[] }>()
  for (const name of [...state.nodeIndex.volumesOn(node)].sort()) {
    // A cached image is downloaded again when it is needed.
    if (isImageCopy(name)) continue

    const harm = harmTo(state, state.volumes.get(name)!, node)
    if (!harm) continue

    const key = harm.join()
    const known = harms.get(key) ?? { harm, volumes: [] }
    known.volumes.push(name)
    harms.set(key, known)
  }

  return [...harms.values()].flatMap(({ harm, volumes }) => sentence(harm, 'volume', volumes))
}

function sentence([problem, help]: Harm, kind: string, names: readonly string[]): string[] {
  if (names.length === 0) return []

  const shown = [...names].sort().slice(0, NAMES).join(', ')
  const more = names.length > NAMES ? ` and ${names.length - NAMES} more` : ''
  return [`${problem} ${kind}${names.length > 1 ? 's' : ''} ${shown}${more}; ${help}`]
}

/** The worst a reboot would do to the volume. */
function harmTo(state: StateView, volume: Volume, node: string): Harm | undefined {
  const own = volume.status.replicas.find((replica) => replica.node === node)!
  if (volume.meta.deletionRequestedAt !== undefined || own.phase === 'Deleting') return undefined
  return (
    harmToData(state, volume, own) ??
    harmToUser(volume, own) ??
    harmToQuorum(state, volume, own) ??
    harmToCopies(own)
  )
}

function harmToData(state: StateView, volume: Volume, own: Replica): Harm | undefined {
  if (!isDiskful(own)) return undefined

  const others = volume.status.replicas.filter(
    (other) => other !== own && isDiskful(other) && other.phase !== 'Deleting',
  )
  if (others.length === 0) {
    return ['no other node has a replica of', 'add a replica elsewhere, or move it away']
  }

  const isBehind = (other: Replica) =>
    replicasNewerThan(state, volume, other).some((newer) => newer.node === own.node)
  if (others.some((other) => isUp(state, other) && !isBehind(other))) return undefined
  return [
    `${stateWords(state, others)}: no other node has the newest data of`,
    remedy(state, others),
  ]
}

function isUp(state: StateView, replica: Replica): boolean {
  return replica.phase === 'Ready' && !isOffline(state, replica)
}

function isOffline(state: StateView, { node }: Replica): boolean {
  return state.nodes.get(node)?.status.phase !== 'Online'
}

/** "n2 is offline, n3 is Pending". */
function stateWords(state: StateView, replicas: readonly Replica[]): string {
  const words = replicas.map((replica) => {
    const { node, phase } = replica
    if (isOffline(state, replica)) return `${node} is offline`
    return phase === 'Ready' ? `${node} is outdated` : `${node} is ${phase}`
  })

  return words.join(', ')
}

function remedy(state: StateView, replicas: readonly Replica[]): string {
  const offline = replicas.filter((replica) => isOffline(state, replica))
  const names = (offline.length > 0 ? offline : replicas).map(({ node }) => node).join(', ')
  return offline.length > 0 ? `bring ${names} back first` : `wait until it is Ready on ${names}`
}

function harmToUser({ status }: Volume, { node, replication }: Replica): Harm | undefined {
  const isAttached = status.attachments?.some((attachment) => attachment.node === node)
  if (!isAttached && replication?.role !== 'Primary') return undefined
  return [`${node} uses`, 'stop its workload and detach it']
}

function harmToQuorum(state: StateView, volume: Volume, own: Replica): Harm | undefined {
  const voters = votersOf(state, volume)
  if (!voters.includes(own) || !needsQuorum(state, volume)) return undefined

  const others = voters.filter((other) => other !== own)

  // A copy that is not equal yet has a vote too.
  const missing = others.filter(
    (other) => !isUp(state, other) && (isOffline(state, other) || !isConnected(own, other.node)),
  )

  const left = countVotes(state, volume, (one) => one !== own && !missing.includes(one))
  if (left.hasMajority) return undefined

  const votes = `only ${left.present} of ${left.total} votes would be left, losing quorum for`
  if (missing.length === 0) return [votes, 'add a replica or a tie-breaker']
  return [`${stateWords(state, missing)}: ${votes}`, remedy(state, missing)]
}

function harmToCopies({ node, replication }: Replica): Harm | undefined {
  const filled = replication?.peers.filter(isFilled) ?? []
  if (filled.length === 0) return undefined

  const told = filled.map((peer) => `${peer.node} (${formatSize(peer.outOfSyncBytes)} left)`)
  return [`${node} is the resync source of ${told.join(', ')} for`, 'wait for the resync to finish']
}

function isFilled({ replication }: PeerState): boolean {
  return replication === 'SyncSource' || replication === 'PausedSyncS'
}
