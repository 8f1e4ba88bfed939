import { type PlacementRules, RACK_LABEL } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import { createPlacementFixture, GIB, type PlacementFixture } from '../fixture.ts'
import { createFleetView } from '../view/index.ts'
import { buildClusterModel, placedRules } from './model-from-state.ts'
import { checkGuarantee, simulateSteps } from './simulate.ts'

const SPREAD: Partial<PlacementRules> = {
  groups: [
    {
      name: 'web',
      relation: 'Apart',
      strength: 'Required',
      failureDomain: RACK_LABEL,
      maximumPerDomain: 1,
    },
  ],
}

/** Two racks with two nodes each. */
function sceneOf(fill: (scene: PlacementFixture) => void): PlacementFixture {
  const scene = createPlacementFixture()
  for (const node of ['a1', 'a2', 'b1', 'b2']) scene.node(node, node[0]!)
  fill(scene)
  return scene
}

/** Why VMs cannot restart after rack a fails, from both the guarantee check and a simulation. */
function reasonsIn({ state }: PlacementFixture) {
  const view = createFleetView(state)
  const guarantee = { failureDomain: RACK_LABEL, losses: 1, mode: 'Warn' } as const
  const checks = checkGuarantee(view.fleet, placedRules(view), guarantee, 1)
  const proof = checks.find(({ domains }) => domains.includes('a'))!
  const [played] = simulateSteps(buildClusterModel(view), [
    { type: 'FailDomain', domain: { label: RACK_LABEL, value: 'a' } },
  ])

  const why = (impacts: typeof proof.breaks) =>
    impacts.filter(({ kind }) => kind === 'Stops').map(({ reason }) => reason)

  expect(why(played!.impacts)).toEqual(why(proof.breaks))
  return { reasons: why(proof.breaks), summary: proof.summary }
}

describe('the reason why a VM cannot move to another node', () => {
  it('names the rule that excludes the remaining nodes, regardless of their capacity', () => {
    const scene = sceneOf(({ vm }) => {
      vm('web-1', 'a1', {}, SPREAD)
      vm('web-2', 'b1', {}, SPREAD)
    })

    const { reasons, summary } = reasonsIn(scene)
    expect(reasons).toEqual([
      'its rules allow none of the 2 nodes left: rack=b has 1 of group "web", at most 1 allowed',
    ])
    expect(summary).toMatch(
      /: 1 of 1 VM finds no node \(proven, no remaining node may take web-1\)/,
    )
  })

  it('says that the allowed nodes lack capacity when the VM would fit only on nodes that its rules exclude', () => {
    const scene = sceneOf(({ vm }) => {
      vm('db', 'a1', { memoryBytes: 40 * GIB }, { nodes: ['a1', 'b1'] })
      vm('full', 'b1', { memoryBytes: 40 * GIB })
    })

    expect(reasonsIn(scene).reasons).toEqual([
      expect.stringMatching(
        /^no remaining node that its rules allow has capacity for its 40.* GiB of memory .*: only a1, b1 may/,
      ),
    ])
  })

  it('says that no remaining node has capacity when all other nodes are too full', () => {
    const scene = sceneOf(({ vm }) => {
      vm('db', 'a1', { memoryBytes: 40 * GIB })
      for (const node of ['b1', 'b2']) vm(`full-${node}`, node, { memoryBytes: 40 * GIB })
    })

    expect(reasonsIn(scene).reasons).toEqual([
      expect.stringMatching(/^no remaining node has capacity for/),
    ])
  })

  it('appears in the summary of a simulated drain that has to leave the VM on its node', () => {
    const { state } = sceneOf(({ vm }) => vm('db', 'a1', {}, { nodes: ['a1'] }))
    const [result] = simulateSteps(buildClusterModel(createFleetView(state)), [
      { type: 'DrainNode', node: 'a1' },
    ])

    expect(result!.summary).toBe(
      'a1 is drained, but 1 VM finds no other node; vm/db: its rules allow none of the 3 ' +
        'nodes left: only a1 may be used',
    )
  })
})
