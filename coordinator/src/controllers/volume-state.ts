/** Controller that refreshes the phases and placement compliance of volumes. */
import { type Admission, awaitsGrant, needsRefresh } from '../kinds/index.ts'
import { createSelection } from '../state/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin } from './batching.ts'
import { type IsolationDeps, submitInBatches, tryInspectRecord } from './isolation.ts'

/** What the controller needs. */
export interface VolumeStateDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
}

const ACTOR = 'controller/volume-phase'

const blockedVolumes = createSelection(awaitsGrant)

/** Volumes put right per transaction; each writes its record and an event. */
const VOLUMES_PER_COMMAND = 50
/** Volumes whose rules one pass judges. */
const VOLUMES_PER_PASS = 200

/** Updates phases and overdue grants at once, and checks placement rules round-robin. */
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

  return async () => {
    const judged = inTurn(state.volumes.sortedIds())
    const blocked = blockedVolumes(state.volumes).map(({ meta }) => meta.name)
    const all = [...new Set([...stale(), ...blocked, ...judged])]
    await submitInBatches(deps, all, {
      size: VOLUMES_PER_COMMAND,
      subjectOf: (name) => `volume/${name}`,
      commandOf: (volumes) => admission.plain('RefreshVolumes', ACTOR, { volumes }),
    })
  }
}
