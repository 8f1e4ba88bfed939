import type { Move } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { convergedEngineReport, createPopulatedWorld, vmSpec } from '../../../testing/index.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'
import { moveWithoutTarget } from './drain-plan.ts'
import { estimateDrainTime } from './drain-time.ts'

const MIB = 2 ** 20

function begin(names: readonly string[]) {
  const world = createPopulatedWorld()
  const follow = (name: string) =>
    world.run(
      'ReportVirtualMachine',
      name,
      convergedEngineReport(world.state.virtualMachines.get(name)!),
    )

  for (const name of names) {
    const fields = { name, labels: {}, spec: vmSpec(), volumeUids: [] }
    world.run('CreateVirtualMachine', name, fields)
    if (name !== 'off') follow(name)
  }

  return { ...world, follow }
}

const numbered = (moves: readonly Move[]) => moves.map((one, at) => ({ ...one, number: at + 1 }))

it('estimates the duration of a drain from recent VM migration times and the concurrency limit', () => {
  const names = ['a', 'b', 'c', 'off']
  const { advance, follow, run, state } = begin(names)
  const moves = numbered(names.map((name) => moveWithoutTarget(`vm/${name}`, 'n0', 0)))
  expect(estimateDrainTime(state, moves, {}).isAssumed).toBe(true)
  run('MoveVirtualMachine', 'a', { name: 'a', toNode: '' })
  advance(9_000)
  follow('a')

  const { finishedAt, meta } = [...state.operations.values()].at(-1)!
  const tookMs = finishedAt! - meta.createdAt
  const times = [1, 2, 64].map((concurrency) => estimateDrainTime(state, moves, { concurrency }))
  expect(times).toEqual(
    [3, 2, 1].map((turns) => ({ durationMs: turns * tookMs, isAssumed: false })),
  )
})

it('the estimated duration of a drain includes the time that moves wait for earlier moves and for the bandwidth limit', () => {
  const { state } = begin([])
  const copy = moveWithoutTarget('volume/a', 'n0', 1_000 * MIB)
  const timeOf = (moves: Move[], pace = {}) =>
    estimateDrainTime(state, numbered(moves), pace).durationMs

  const oneMs = timeOf([copy])
  expect(timeOf([copy, copy])).toBe(oneMs)
  expect(timeOf([copy, { ...copy, after: [1] }]) / oneMs).toBeCloseTo(2)
  expect(timeOf([copy, copy], { bandwidthBytesPerSecond: MIB })).toBe(2_000_000)
})

it('the estimated duration of a drain includes the local disks that move with a VM', async () => {
  const estimateFor = async (size: string) => {
    const { run, state } = await prepareCluster({
      layout: 'unreplicated',
      prepare: [
        'volume delete v',
        `volume create x --size ${size} --replicas 1`,
        'vm create x --volumes x',
      ],
    })

    const { node } = state.virtualMachines.get('x')!.status
    const { moves } = run('DrainNode', node, { node, concurrency: 0, dryRun: true }).drain!
    expect(moves).toMatchObject([{ subject: 'vm/x' }])
    return estimateDrainTime(state, moves, {}).durationMs
  }

  // 20 GiB more take 215 s at the assumed 100 MB/s.
  const extraMs = (await estimateFor('30GiB')) - (await estimateFor('10GiB'))
  expect(Math.round(extraMs / 1_000)).toBe(215)
})
