/**
 * Executes commands on a private copy of the cluster state, for dry runs. Nothing is stored or sent
 * to nodes.
 */
import { copyState, reclaimableShortage } from '../../kinds/index.ts'
import type { ClusterState, Write } from '../../state/index.ts'
import { createPipeline, type Pipeline } from './pipeline.ts'

/** A pipeline for dry runs. */
export interface ScratchPipeline extends Pipeline {
  /** How many commands lacked quota that Kubernetes holds and may hand back to a real call. */
  shortages(): number
}

/** Only a node can measure these. The values are chosen so that they cause no refusal. */
const ASSUMED_POOL_BYTES = 2 ** 48
const ASSUMED_IMAGE_BYTES = 2 ** 20

/** Copies the state of `real`, pausing between steps. New pools and images are ready at once. */
export async function createScratchPipeline(
  real: Pipeline,
  pause: () => Promise<void>,
): Promise<ScratchPipeline> {
  const copying = copyState(real.state)
  let step = copying.next()
  for (; !step.done; step = copying.next()) await pause()
  const state = step.value
  const pipeline = createPipeline({
    state,
    store: { commit: async () => state.revision },
    forms: real.forms,
    checked: false,
    onFailure: () => undefined,
  })

  let shortages = 0
  return {
    ...pipeline,
    shortages: () => shortages,
    async submit(command) {
      // The copy has resource versions of its own.
      const unversioned = { ...command, expectedResourceVersion: 0 }
      try {
        const committed = await pipeline.submit(unversioned)
        state.apply(assumedReady(state, command.type, committed.outcome.name), state.revision)
        return committed
      } catch (error) {
        if (reclaimableShortage(error)) shortages++
        throw error
      }
    },
  }
}

function assumedReady(state: ClusterState, type: string, id: string): Write[] {
  const pool = type === 'CreatePool' ? state.pools.get(id) : undefined
  if (pool?.status.phase === 'Pending') {
    const sizes = { totalBytes: ASSUMED_POOL_BYTES, freeBytes: ASSUMED_POOL_BYTES }
    const status = { ...pool.status, ...sizes, phase: 'Ready' as const }
    return [{ kind: 'pool', id, value: { ...pool, status } }]
  }

  const image = type === 'CreateImage' ? state.table('image').get(id) : undefined
  if (image?.status.phase !== 'Pending') return []

  const status = {
    ...image.status,
    sizeBytes: image.status.sizeBytes || ASSUMED_IMAGE_BYTES,
    phase: 'Ready' as const,
  }

  return [{ kind: 'image', id, value: { ...image, status } }]
}
