/** Controller that checks nodes against their hardware profiles, and the disk health of pools. */
import type { Clock } from '@keelson/shared/runtime'
import type { Pipeline } from '../commit/index.ts'
import { type Admission, changedHosts, isMisjudged, isPoolMisjudged } from '../kinds/index.ts'
import { type IsolationParts, inspect, submitInBatches } from './isolation.ts'
import { findInTurns } from './turns.ts'

/** What the controller needs. */
export interface HardwareParts extends IsolationParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/hardware'

/** Nodes or pools evaluated per transaction; each writes at most a record and two events. */
const JUDGED_PER_COMMAND = 40

/** The first pass checks all nodes, and later ones only those that changed or whose profile did. */
export function hardwareJudge(parts: HardwareParts): () => Promise<void> {
  const { admission, clock, pipeline } = parts
  const { state } = pipeline
  let judgedUpTo: number | undefined
  return async () => {
    const { position } = state.journal
    const changes = judgedUpTo === undefined ? undefined : state.journal.since(judgedUpTo)
    const changed = changes?.flatMap((change) => changedHosts(state, change))
    const hosts = [...new Set(changed ?? state.nodes.sortedIds())]
    const misjudged = await findInTurns(clock, hosts, (some) =>
      some.filter((name) => inspect(parts, `node/${name}`, () => isMisjudged(state, name))),
    )
    const hasAllNodes = await submitInBatches(parts, misjudged, {
      size: JUDGED_PER_COMMAND,
      subjectOf: (name) => `node/${name}`,
      commandOf: (nodes) => admission.plain('JudgeHardware', ACTOR, { nodes }),
    })
    const changedPools = changes?.flatMap(({ id, kind }) => (kind === 'pool' ? [id] : [])) ?? []
    const below = hosts.flatMap((host) => [...state.hosts.poolsOn(host)])
    const pools = [...new Set([...changedPools, ...below])].filter((id) =>
      inspect(parts, `pool/${id}`, () => isPoolMisjudged(state, id)),
    )
    const hasAllPools = await submitInBatches(parts, pools, {
      size: JUDGED_PER_COMMAND,
      subjectOf: (name) => `pool/${name}`,
      commandOf: (pools) => admission.plain('JudgePools', ACTOR, { pools }),
    })
    if (hasAllNodes && hasAllPools) judgedUpTo = position
  }
}
