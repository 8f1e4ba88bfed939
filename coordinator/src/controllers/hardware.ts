import type { Clock } from '@keelson/shared/runtime'
import type { Pipeline } from '../commit/index.ts'
import { type Admission, changedHosts, isMisjudged, isPoolMisjudged } from '../kinds/index.ts'
import { findInTurns } from './turns.ts'

/** What the controller needs. */
export interface HardwareParts {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/hardware'

/** Hosts or pools judged per transaction; each writes at most a record and two events. */
const JUDGED_PER_COMMAND = 40

/**
 * Compares hosts with their profiles, and looks at the disks below their pools. The first pass
 * looks at all of them, later ones at those that changed since, or whose profile did.
 */
export function hardwareJudge({ admission, clock, pipeline }: HardwareParts): () => Promise<void> {
  const { state } = pipeline
  let judgedUpTo: number | undefined
  return async () => {
    const { position } = state.journal
    const changes = judgedUpTo === undefined ? undefined : state.journal.since(judgedUpTo)
    const changed = changes?.flatMap((change) => changedHosts(state, change))
    const hosts = [...new Set(changed ?? state.nodes.sortedIds())]
    const misjudged = await findInTurns(clock, hosts, (some) =>
      some.filter((name) => isMisjudged(state, name)),
    )
    for (let i = 0; i < misjudged.length; i += JUDGED_PER_COMMAND)
      await pipeline.submit(
        admission.plain('JudgeHardware', ACTOR, {
          nodes: misjudged.slice(i, i + JUDGED_PER_COMMAND),
        }),
      )
    const changedPools = changes?.flatMap(({ id, kind }) => (kind === 'pool' ? [id] : [])) ?? []
    const below = hosts.flatMap((host) => [...state.hosts.poolsOn(host)])
    const pools = [...new Set([...changedPools, ...below])].filter((id) =>
      isPoolMisjudged(state, id),
    )
    for (let i = 0; i < pools.length; i += JUDGED_PER_COMMAND)
      await pipeline.submit(
        admission.plain('JudgePools', ACTOR, { pools: pools.slice(i, i + JUDGED_PER_COMMAND) }),
      )
    judgedUpTo = position
  }
}
