/**
 * Checks the cluster state for inconsistencies in the writers and DRBD connections of replicated
 * volumes.
 */

import type { Volume } from '@keelson/shared/model'
import { contentUidOf, countedReplicas } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { connectedReplicas, isLimitedToTwoNodes } from './replication.ts'
import { makeRoomForTarget } from './room-for-target.ts'

type Report = (rule: string, subject: string, message: string) => void

/** One node may write, and a second only temporarily; every writer has a replica. */
function fewMayWrite(volume: Volume, report: Report): void {
  const { attachments = [], replicas } = volume.status
  if (attachments.length === 0) return

  const subject = `volume/${volume.meta.name}`
  const nodes = attachments.map(({ node }) => node)
  const lasting = attachments.filter(({ expiresAt }) => expiresAt === undefined)
  if (lasting.length > 1 || attachments.length > 2) {
    report('attached-once', subject, `attached on ${nodes.join(', ')}`)
  }

  if (new Set(nodes).size !== nodes.length) {
    report('attached-once', subject, `attached twice on ${nodes[0]}`)
  }

  for (const node of nodes) {
    if (!replicas.some((one) => one.node === node && one.phase !== 'Deleting')) {
      report('attached-to-replica', subject, `attached on ${node}, which has none`)
    }
  }
}

/** What a volume is in the middle of, and what there cannot be meanwhile. */
function statusIsOneStory({ meta, status }: Volume, report: Report): void {
  const { attachments, discardingNode, move, rollback, verification } = status
  const isCompared = verification !== undefined && verification.finishedAt === undefined
  const found = Object.entries({ attachments, discardingNode, move, rollback, isCompared })
  const there = found.flatMap(([name, value]) => (value ? name : []))
  const subject = `volume/${meta.name}`
  if (rollback && there.length > 1) report('rollback-alone', subject, there.join(', '))

  if (meta.deletionRequestedAt !== undefined && (attachments || move || rollback)) {
    report('deleted-alone', subject, there.join(', '))
  }
}

/** If at most two nodes can connect, no third one does. */
function pairsAreTwo(state: StateView, volume: Volume, report: Report): void {
  if (!isLimitedToTwoNodes(state, volume)) return

  const subject = `volume/${volume.meta.name}`
  const connected = connectedReplicas(makeRoomForTarget(state, volume)).map(({ node }) => node)
  if (connected.length > 2) report('pair-connects-two', subject, connected.join(', '))
}

/** All replicas of a volume have DRBD's numbers, or its only one has none. */
function replicasAreAlike(volume: Volume, report: Report): void {
  const { meta, status } = volume
  const kept = countedReplicas(volume).filter(({ phase }) => phase !== 'Deleting')
  const plain = status.replicas.filter(({ drbdNodeId }) => drbdNodeId === undefined)
  if (plain.length > 0 && (kept.length > 1 || plain.length < status.replicas.length)) {
    report('replicas-replicate', `volume/${meta.name}`, `not on ${plain[0]!.node}`)
  }
}

/** Nodes identify volumes by their content UID. */
function contentsAreUnique(state: StateView, report: Report): void {
  const seen = new Map<string, string>()
  for (const volume of state.volumes.values()) {
    const uid = contentUidOf(volume)
    const other = seen.get(uid)
    const subject = `volume/${volume.meta.name}`
    if (other !== undefined) report('content-unique', subject, `${uid} is also that of ${other}`)

    if (state.nodeIndex.volumeByUid(uid) !== volume.meta.name) {
      report('content-index', subject, `${uid} leads to ${state.nodeIndex.volumeByUid(uid)}`)
    }

    seen.set(uid, volume.meta.name)
  }
}

/** Every rule about replication. */
export const REPLICATION_INVARIANTS: readonly ((state: StateView, report: Report) => void)[] = [
  contentsAreUnique,
  (state, report) => {
    for (const volume of state.volumes.values()) {
      fewMayWrite(volume, report)
      statusIsOneStory(volume, report)
      pairsAreTwo(state, volume, report)
      replicasAreAlike(volume, report)
    }
  },
]
