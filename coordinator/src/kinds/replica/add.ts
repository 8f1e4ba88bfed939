/**
 * A volume gets one replica more, or one less. A new one counts at once as wanted, and its
 * operation ends when all are equal; while it runs, it is the newest replica with data, and
 * cancelling takes it away again. One is taken away only while another one is healthy and knows
 * everything.
 */

import { KeelsonError } from '@keelson/shared/errors'
import {
  isDiskful,
  type PlacementReport,
  type Replica,
  type Volume,
  volumePhase,
  wasMade,
} from '@keelson/shared/model'
import { type OperationType, type StepResult, startOperation } from '../../operations/index.ts'
import { demandOfVolume, volumeWarnings } from '../../placement/index.ts'
import { createDraft, type Draft, type StateView } from '../../state/index.ts'
import type { CommandOf, Decision } from '../common/command.ts'
import { findVolume, isOnline, stillDeleting } from '../common/lookup.ts'
import { inUse, refuse } from '../common/refuse.ts'
import { tellWarnings } from '../common/warn.ts'
import { machineBesideIt } from './busy.ts'
import { placeAdded } from './move-place.ts'
import { moveSnapshots } from './move-start.ts'
import { whereAre, withNewCopy } from './numbers.ts'
import { withParity } from './parity.ts'
import { copiedPercent } from './report.ts'
import { isUsedOn } from './silent-host.ts'
import { snapshotsOn } from './snapshot-copies.ts'
import { copiesOf, phasesOf, requireIdle, requireKeeper, requireStable } from './stable.ts'
import { ON_VOLUME, putVolume, touchHosts, withLeaving, withStatus } from './volume.ts'

/** Most copies of one volume. */
const MAXIMUM_COPIES = 8

/** Adds a replica; the operation ends when it is equal. */
export function decideAddReplica(state: StateView, command: CommandOf<'AddReplica'>): Decision {
  const draft = createDraft(state, command.stamp)
  return draft.decision({ name: command.volume, ...addReplica(draft, command) })
}

/** The same within a greater decision; a refusal comes before the first write. */
export function addReplica(
  draft: Draft,
  command: Omit<CommandOf<'AddReplica'>, 'type'>,
): { readonly operation: string; readonly report: PlacementReport } {
  const { state } = draft
  const volume = findVolume(state, command.volume)
  const { name } = volume.meta
  const copies = copiesOf(volume)
  requireStable(state, volume, 'cannot get another replica')
  if (copies.some(({ drbdNodeId }) => drbdNodeId === undefined))
    refuse(
      volume,
      'is not replicated, so a replica cannot be added',
      `create a replicated clone: keelson volume clone ${name} --to NAME --replicas 2`,
    )
  if (copies.length >= MAXIMUM_COPIES)
    refuse(volume, `already has the maximum of ${copies.length} replicas`)
  if (!copies.some(({ phase }) => phase === 'Ready'))
    refuse(volume, `has no replica that is Ready: ${phasesOf(copies)}`)
  const { place, report } = placeAdded(state, volume, command)
  const { replicas } = volume.status
  const { copy: added, replicas: all } = withNewCopy(state, replicas, place)
  const message = `adding a replica on ${whereAre([added])}`
  const operation = startOperation(draft, 'ReplicaAdd', `volume/${name}`, message)
  const more = withStatus(volume, { replicas: all })
  // A vote that becomes superfluous stays until the new copy is there.
  const next = copies.length % 2 === 1 ? withParity(draft, more) : more
  putWanted(draft, next, copies.length + 1)
  const hosts = copiesOf(next).map(({ node }) => node)
  const warnings = volumeWarnings(state, name, demandOfVolume(volume), hosts)
  return { operation, report: tellWarnings(draft, `volume/${name}`, report, warnings) }
}

/** Puts a volume that is to have so many copies, and tells all its hosts. */
function putWanted(draft: Draft, volume: Volume, replicas: number): void {
  const meta = { ...volume.meta, generation: volume.meta.generation + 1 }
  putVolume(draft, { ...volume, meta, spec: { ...volume.spec, replicas } })
  touchHosts(draft, volume)
}

/** The new replica is made equal; until then it can be taken away again. */
export const replicaAdd: OperationType<Volume, 'Copying'> = {
  ...ON_VOLUME,
  kind: 'ReplicaAdd',
  stageOf: () => 'Copying',
  stages: { Copying: { Failed: cannotBeMade, Succeeded: isEqual, Cancelled: takeAway } },
  percentOf: (volume) => copiedPercent(addedReplica(volume)),
  needs: (volume, node) => addedReplica(volume)?.node === node,
}

/** The replica that a running operation adds: the newest with data. */
function addedReplica(volume: Volume): Replica | undefined {
  return copiesOf(volume).at(-1)
}

function cannotBeMade(draft: Draft, volume: Volume): StepResult<Volume> {
  const added = addedReplica(volume)
  if (added?.phase !== 'Failed' || wasMade(added)) return undefined
  return [withoutAdded(draft, volume), `${added.node}: ${added.message}`]
}

function isEqual(draft: Draft, volume: Volume): StepResult<Volume> {
  const added = addedReplica(volume)
  if (added?.phase !== 'Ready' || added.sizeBytes < volume.spec.sizeBytes) return undefined
  if (volumePhase(false, volume.status.replicas) !== 'Ready') return undefined
  const next = withParity(draft, volume)
  if (next !== volume) touchHosts(draft, next)
  return [next, `added on ${whereAre([added])}`]
}

/** FAILED_PRECONDITION while the new replica is used already. */
function takeAway(draft: Draft, volume: Volume): StepResult<Volume> {
  const added = addedReplica(volume)
  if (!added) return [volume]
  if (isUsedOn(volume, added.node)) inUse(volume, `is used on ${added.node} already`)
  return [withoutAdded(draft, volume)]
}

function withoutAdded(draft: Draft, volume: Volume): Volume {
  const added = addedReplica(volume)
  const next = withParity(
    draft,
    withLeaving(volume, (one) => one === added),
  )
  touchHosts(draft, next)
  return { ...next, spec: { ...volume.spec, replicas: copiesOf(next).length } }
}

/** Takes a replica away. */
export function decideRemoveReplica(
  state: StateView,
  { node, stamp, volume: name }: CommandOf<'RemoveReplica'>,
): Decision {
  const draft = createDraft(state, stamp)
  const volume = findVolume(state, name)
  const { replicas } = volume.status
  const leaving = replicas.find((replica) => replica.node === node)
  if (volume.meta.deletionRequestedAt !== undefined) stillDeleting('volume', name)
  if (!leaving)
    throw new KeelsonError('NOT_FOUND', `volume "${name}" has no replica on "${node}"`, {
      details: [`its replicas are on ${replicas.map((one) => one.node).join(', ')}`],
    })
  if (leaving.phase === 'Deleting') return draft.decision({ name })
  refuseRemoval(state, volume, leaving)
  const fewer = withLeaving(volume, (one) => one === leaving)
  // Whoever takes the vote away wants none.
  const next = isDiskful(leaving)
    ? withParity(draft, fewer)
    : { ...fewer, spec: { ...fewer.spec, tieBreakerMode: 'Never' as const } }
  putWanted(draft, next, Math.min(volume.spec.replicas, copiesOf(next).length))
  draft.event('Normal', 'ReplicaRemoved', `volume/${name}`, `from ${whereAre([leaving])}`)
  if (isDiskful(leaving) && isOnline(state, node) && snapshotsOn(state, volume, node).length > 0)
    moveSnapshots(draft, draft.get('volume', name)!, { fromNode: node, toNode: '' })
  return draft.decision({ name })
}

function refuseRemoval(state: StateView, volume: Volume, leaving: Replica): void {
  const { node } = leaving
  if (leaving.role === 'Diskless')
    refuse(volume, `has no data on ${node}`, `detach it from ${node}`)
  requireIdle(state, volume, `cannot lose its replica on ${node}`)
  if (isUsedOn(volume, node)) inUse(volume, `is used on ${node}`, 'detach it first')
  if (!isDiskful(leaving)) return
  const machine = machineBesideIt(state, volume, node)
  if (machine !== undefined)
    refuse(volume, `is used by VM "${machine}" on ${node}, which requires a local replica`)
  requireKeeper(state, volume, leaving)
}
