/**
 * Asks nodes whether a volume is open before its data is replaced or removed, so that the request
 * or dry run fails at once and names the node. Agents check again when they act, because the volume
 * may be opened in between.
 */

import { KeelsonError } from '@keelson/shared/errors'
import { contentUidOf, isPersistentVolume, type Volume } from '@keelson/shared/model'
import { mayUseDisks, requireFound } from '../kinds/index.ts'
import type { StateView } from '../state/index.ts'
import type { Term } from './term.ts'

/**
 * Throws FAILED_PRECONDITION, reason `in-use`, if a node reports the volume in use, and NOT_FOUND
 * if it was deleted in the meantime, because its name may have been reused. A connected node that
 * does not answer causes UNAVAILABLE.
 */
export async function refuseInUse({ dispatcher, pipeline }: Term, volume: Volume): Promise<void> {
  const { name } = volume.meta
  const nodes = volume.status.replicas.map(({ node }) => node)
  const answers = await Promise.all(
    nodes.map((node) => dispatcher.holdersOf(node, [contentUidOf(volume)])),
  )

  for (const [index, holders = []] of answers.entries()) {
    if (holders[0] !== undefined) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `volume "${name}" is in use on ${nodes[index]}: ${holders[0]}`,
        { reason: 'in-use', details: holders.slice(1) },
      )
    }
  }

  const now = pipeline.state.volumes.get(name)
  requireFound(now?.meta.uid === volume.meta.uid || undefined, 'volume', name)
}

/** Volumes that a drain asks about. Any others are checked when their move starts. */
const MAXIMUM_ASKED = 64

/** Why an unreplicated volume cannot go offline for a move; undefined if nothing has it open. */
export async function whyVolumeBusy(
  { dispatcher, pipeline }: Term,
  name: string,
): Promise<string | undefined> {
  const volume = pipeline.state.volumes.get(name)
  if (!volume || !isOpenedDirectly(pipeline.state, volume)) return undefined

  const { node } = volume.status.replicas[0]!

  // A move destroys nothing, so it may start without an answer.
  const [holder] = (await dispatcher.holdersOf(node, [contentUidOf(volume)]).catch(() => [])) ?? []
  return (
    holder &&
    `volume "${name}" is not replicated, so it moves offline, but it is in use on ${node}: ${holder}; unmount or close it first`
  )
}

/** The same for the volumes of a node that is to be drained, by "volume/NAME". */
export async function busyVolumes(term: Term, node: string): Promise<Record<string, string>> {
  const { state } = term.pipeline
  const asked = [...state.nodeIndex.volumesOn(node)]
    .map((name) => state.volumes.get(name)!)
    .filter((volume) => isOpenedDirectly(state, volume) && !isPersistentVolume(volume))
    .slice(0, MAXIMUM_ASKED)

  const answers = await Promise.all(
    asked.map(async ({ meta }) => [`volume/${meta.name}`, await whyVolumeBusy(term, meta.name)]),
  )

  return Object.fromEntries(answers.filter(([, why]) => why))
}

/** Whether the volume may have users of which the coordinator has no record. */
function isOpenedDirectly(state: StateView, { meta, status }: Volume): boolean {
  const isUser = (name: string): boolean => mayUseDisks(state, state.virtualMachines.get(name)!)
  const isPlain = status.replicas.length === 1 && status.replicas[0]?.drbdNodeId === undefined
  return isPlain && ![...state.nodeIndex.vmsOf(meta.name)].some(isUser)
}
