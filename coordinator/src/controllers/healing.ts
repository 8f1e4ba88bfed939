/** Replaces the replicas of offline nodes and failed pools, and removes lost nodes. */
import type { Clock } from '@keelson/shared/runtime'
import {
  type Admission,
  isHealingConditionStale,
  lostNodes,
  replicasOfFailedPools,
  underReplicatedVolumes,
  volumesToHeal,
  whyNotHealing,
} from '../kinds/index.ts'
import type { Pipeline } from '../store/commit/index.ts'
import { createRoundRobin } from './batching.ts'
import { awaitsFirstReports, type FirstReportDeps } from './first-reports.ts'
import { type IsolationDeps, isolate } from './isolation.ts'

/** What the controller needs. */
export interface HealingDeps extends IsolationDeps, FirstReportDeps {
  readonly pipeline: Pipeline
  readonly admission: Admission
  readonly clock: Clock
}

const ACTOR = 'controller/healing'

/** Volumes that one pass tries to heal: each may look for a place in vain. */
const TRIED_PER_PASS = 50
/** Concurrent replica moves per lost node, so that the rest need not move if it returns. */
const MOVING_PER_NODE = 32

/** Visits volumes round-robin, so that those that cannot be healed block no others. */
export function createHealingController(deps: HealingDeps): (signal: AbortSignal) => Promise<void> {
  const { admission, clock, pipeline } = deps
  const { state } = pipeline
  const inTurn = createRoundRobin<{ readonly volume: string; readonly node: string }>(
    TRIED_PER_PASS,
  )

  async function forget(node: string, signal: AbortSignal): Promise<void> {
    for (let wrote = true; wrote && state.nodes.has(node) && !signal.aborted;) {
      const before = state.revision
      await pipeline.submit(admission.plain('ForgetNode', ACTOR, { node }))
      wrote = state.revision > before
    }
  }

  function wanted(): { readonly volume: string; readonly node: string }[] {
    const missing = underReplicatedVolumes(state).map((volume) => ({ volume, node: '' }))
    if (whyNotHealing(state) !== undefined) return missing

    const volumesByNode = new Map(replicasOfFailedPools(state, clock.now()))
    for (const { meta } of lostNodes(state, clock.now())) {
      volumesByNode.set(meta.name, volumesToHeal(state, meta.name))
    }

    const lost = [...volumesByNode].flatMap(([node, volumes]) => {
      const moving = [...state.nodeIndex.volumesOn(node)].filter(
        (volume) => state.volumes.get(volume)?.status.move?.fromNode === node,
      )
      if (moving.length >= MOVING_PER_NODE) return []
      return volumes.map((volume) => ({ volume, node }))
    })

    return [...missing, ...lost]
  }

  return async (signal) => {
    for (const { meta } of [...state.nodes.values()]) {
      if (meta.deletionRequestedAt !== undefined) {
        await isolate(deps, `node/${meta.name}`, () => forget(meta.name, signal))
      }
    }

    for (const node of lostNodes(state, clock.now())) {
      if (isHealingConditionStale(state, node)) {
        await isolate(deps, `node/${node.meta.name}`, () =>
          pipeline.submit(admission.plain('JudgeLostNode', ACTOR, { node: node.meta.name })),
        )
      }
    }

    const all = wanted().filter(({ volume }) => !awaitsFirstReports(deps, `volume/${volume}`))
    for (const one of inTurn(all)) {
      if (signal.aborted) return

      await isolate(deps, `volume/${one.volume}`, () =>
        pipeline.submit(admission.plain('HealVolume', ACTOR, one)),
      )
    }
  }
}
