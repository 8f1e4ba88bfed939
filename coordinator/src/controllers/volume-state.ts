/** Controller that refreshes the phases and placement compliance of volumes. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Admission, misplacedTiebreaker, needsRefresh } from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin } from './batching.ts'
import { type IsolationDeps, isolate, submitInBatches, tryInspectRecord } from './isolation.ts'

/** What the controller needs. */
export interface VolumeStateDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

const ACTOR = 'controller/volume-phase'

/** Volumes put right per transaction; each writes its record and an event. */
const VOLUMES_PER_COMMAND = 50
/** Volumes whose rules one pass judges. */
const VOLUMES_PER_PASS = 200

/**
 * Updates phases at once, and checks the slower placement rules round-robin. A misplaced tiebreaker
 * moves at once, because it has no data; data replicas wait for a rebalance.
 */
export function createVolumeController(deps: VolumeStateDeps): () => Promise<void> {
  const { admission, pipeline } = deps
  const { state } = pipeline
  const inTurn = createRoundRobin<string>(VOLUMES_PER_PASS)

  function stale(): readonly string[] {
    const names = new Set<string>()
    for (const { meta, status } of state.nodes.values()) {
      if (status.phase === 'Online') continue

      for (const volume of state.nodeIndex.volumesOn(meta.name)) {
        if (tryInspectRecord(deps, `volume/${volume}`, () => needsRefresh(state, volume))) {
          names.add(volume)
        }
      }
    }

    return [...names]
  }

  async function moveVote(name: string): Promise<void> {
    const move = misplacedTiebreaker(state, name)
    if (!move) return

    try {
      await pipeline.submit(admission.plain('MoveReplica', ACTOR, { ...move, toPool: '' }))
    } catch (error) {
      // What stands in the way now, such as a snapshot being taken, may not at the next look.
      if (!(error instanceof KeelsonError) || error.code === 'UNAVAILABLE') throw error
    }
  }

  return async () => {
    const judged = inTurn(state.volumes.sortedIds())
    const all = [...new Set([...stale(), ...judged])]
    await submitInBatches(deps, all, {
      size: VOLUMES_PER_COMMAND,
      subjectOf: (name) => `volume/${name}`,
      commandOf: (volumes) => admission.plain('RefreshVolumes', ACTOR, { volumes }),
    })
    for (const name of judged) await isolate(deps, `volume/${name}`, () => moveVote(name))
  }
}
