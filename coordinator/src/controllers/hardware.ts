/** Controller that checks nodes against their hardware profiles, and the disk health of pools. */
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  isConformanceStale,
  isPoolHealthStale,
  nodesToRecheck,
} from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { findInBatches } from './batching.ts'
import { type IsolationDeps, submitInBatches, tryInspectRecord } from './isolation.ts'

/** What the controller needs. */
export interface HardwareDeps extends IsolationDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/hardware'

/** Nodes or pools evaluated per transaction; each writes at most a record and two events. */
const JUDGED_PER_COMMAND = 40

/** The first pass checks all nodes, and later ones only those that changed or whose profile did. */
export function createHardwareController(deps: HardwareDeps): () => Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  let judgedUpTo: number | undefined

  return async () => {
    const { position } = state.journal
    const changes = judgedUpTo === undefined ? undefined : state.journal.since(judgedUpTo)
    const changed = changes?.flatMap((change) => nodesToRecheck(state, change))
    const nodes = [...new Set(changed ?? state.nodes.sortedIds())]
    const misjudged = await findInBatches(clock, nodes, (some) =>
      some.filter((name) =>
        tryInspectRecord(deps, `node/${name}`, () => isConformanceStale(state, name)),
      ),
    )

    const hasAllNodes = await submitInBatches(deps, misjudged, {
      size: JUDGED_PER_COMMAND,
      subjectOf: (name) => `node/${name}`,
      commandOf: (nodes) => admission.plain('JudgeHardware', ACTOR, { nodes }),
    })

    const changedPools = changes?.flatMap(({ id, kind }) => (kind === 'pool' ? [id] : [])) ?? []
    const below = nodes.flatMap((node) => [...state.nodeIndex.poolsOn(node)])
    const pools = [...new Set([...changedPools, ...below])].filter((id) =>
      tryInspectRecord(deps, `pool/${id}`, () => isPoolHealthStale(state, id)),
    )

    const hasAllPools = await submitInBatches(deps, pools, {
      size: JUDGED_PER_COMMAND,
      subjectOf: (name) => `pool/${name}`,
      commandOf: (pools) => admission.plain('JudgePools', ACTOR, { pools }),
    })
    if (hasAllNodes && hasAllPools) judgedUpTo = position
  }
}
