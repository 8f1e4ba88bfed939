import type { Flavor, WhatIfStep } from '@keelson/shared/model'
import { afterEach, describe, expect, it, vi } from 'vitest'
import {
  createPlacementFixture,
  GIB,
  type PlacementFixture,
  vmDemand,
  volumeDemand,
} from '../placement/fixture.ts'
import {
  createPlacementWorker,
  type PlacementWorker,
  type RunPlacementQuery,
  runQueryInline,
} from './index.ts'

let aside: PlacementWorker
afterEach(() => aside.close())

function sceneOf(nodes: number): PlacementFixture {
  const scene = createPlacementFixture()
  for (let node = 0; node < nodes; node++) scene.node(`n${node}`, `rack-${node % 3}`)
  scene.volume('data', 20, ['n0', 'n1'])
  scene.vm('web', 'n0')
  scene.vm('db', 'n0', { vcpus: 8 })
  return scene
}

const RACK = 'topology.kubernetes.io/rack'
const flavors: Flavor[] = [
  { name: 'machine', demand: { type: 'VirtualMachine', virtualMachine: vmDemand() } },
  { name: 'volume', demand: { type: 'Volume', volume: volumeDemand({ replicas: 2 }) } },
]

const capacity = { flavors, failureDomain: RACK, labelSelector: '' }
const steps: WhatIfStep[] = [{ type: 'FailNode', node: 'n0' }]
const guarantees = {
  guarantees: [{ failureDomain: RACK, losses: 1, mode: 'Warn' as const }],
  tenant: '',
}

const rebalance = {
  objective: 'Spread' as const,
  budgetBytes: 0,
  maximumMoves: 10,
  labelSelector: '',
  seed: 1,
}

/** Everything that can be asked. */
const answers = async (ask: RunPlacementQuery, { state }: PlacementFixture) => [
  await ask(state, 'capacity', capacity),
  await ask(state, 'whatIf', steps),
  await ask(state, 'guarantees', guarantees),
  await ask(state, 'rebalance', rebalance),
]

describe('the placement worker', () => {
  it('gives the same answers as the main thread, also after state changes', async () => {
    aside = createPlacementWorker()
    const scene = sceneOf(6)
    expect(await answers(aside.ask, scene)).toEqual(await answers(runQueryInline, scene))
    scene.vm('late', 'n1', { memoryBytes: 40 * GIB })
    scene.write({ kind: 'virtualMachine', id: 'web', value: undefined })
    scene.write({ kind: 'volume', id: 'data', value: undefined })
    scene.write({ kind: 'pool', id: 'n5/p', value: undefined })
    scene.write({ kind: 'node', id: 'n5', value: undefined })
    scene.vm('brief', 'n2')
    scene.write({ kind: 'virtualMachine', id: 'brief', value: undefined })
    expect(await answers(aside.ask, scene)).toEqual(await answers(runQueryInline, scene))

    const other = sceneOf(4)
    expect(await answers(aside.ask, other)).toEqual(await answers(runQueryInline, other))
  })

  it('computes a repeated query only once, until the state changes', async () => {
    aside = createPlacementWorker()
    const scene = sceneOf(3)
    const ask = async () => (await aside.ask(scene.state, 'guarantees', guarantees)).answer
    const first = await ask()
    expect(await ask()).toBe(first)
    scene.vm('late', 'n1')
    expect(await ask()).not.toBe(first)
  })

  it('does not block the main thread', async () => {
    aside = createPlacementWorker()
    let turns = 0

    const count = () => {
      turns++
      counting = setImmediate(count)
    }

    let counting = setImmediate(count)
    await Promise.all([1, 2].map(() => aside.ask(sceneOf(60).state, 'capacity', capacity)))
    clearImmediate(counting)
    expect(turns).toBeGreaterThan(10)
  })

  it('abandons a query that no caller waits for any more', async () => {
    aside = createPlacementWorker()
    const { state } = sceneOf(3)
    const gone = new AbortController()
    const first = aside.ask(state, 'capacity', capacity, gone.signal)
    const other = sceneOf(3).state
    const read = vi.spyOn(other, 'table')
    const second = aside.ask(other, 'whatIf', steps, gone.signal)
    await Promise.resolve()
    gone.abort(new Error('the client went away'))

    const left = { status: 'rejected', reason: new Error('the client went away') }
    expect(await Promise.allSettled([first, second])).toEqual([left, left])
    expect((await aside.ask(state, 'capacity', capacity)).answer).toHaveLength(2)
    expect(read).not.toHaveBeenCalled()
  })

  it('passes on the error of a query, and keeps running', async () => {
    aside = createPlacementWorker()
    const { state } = sceneOf(3)
    const unknown: WhatIfStep[] = [{ type: 'FailNode', node: 'nobody' }]
    await expect(aside.ask(state, 'whatIf', unknown)).rejects.toMatchObject({ code: 'NOT_FOUND' })
    expect((await aside.ask(state, 'whatIf', steps)).answer).toHaveLength(1)

    const cut = [1, 2].map(() => aside.ask(state, 'capacity', capacity))
    setImmediate(aside.close)

    const refused = { status: 'rejected', reason: expect.objectContaining({ code: 'CANCELLED' }) }
    expect(await Promise.allSettled(cut)).toEqual([refused, refused])
  })
})
