import type { NodeSummary } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { COLOURINGS, computeNodeAppearance } from './colours.ts'

const node: NodeSummary = {
  name: 'n1',
  phase: 'Online',
  schedulable: true,
  trouble: '',
  message: '',
  bays: [],
  machineCount: 1,
  replicaCount: 2,
  use: {
    memory: 0.5,
    cpu: 0.1,
    poolWritten: 0.85,
    poolPromised: 1.4,
    memoryBytes: 2 ** 36,
    poolBytes: 2 ** 40,
    promisableBytes: 2 ** 41,
  },
}

const look = (by: string, changes: Partial<NodeSummary> = {}, lossCount?: number) => {
  const { heat, text, tone } = computeNodeAppearance(COLOURINGS[by]!, {
    host: { ...node, ...changes },
    lossCount,
  })

  return [tone, text, heat]
}

it.each([
  ['memory', ['', '50 %', '31%']],
  ['written', ['warn', '85 %', '53%']],
  ['promised', ['warn', '140 %', '62%']],
  ['state', ['', 'Online', '0%']],
])(
  'the rack view gives a node the expected colour and text in the colour mode "%s"',
  (by, expected) => {
    expect(look(by)).toEqual(expected)
  },
)

it('the rack view shows an unknown value as a dash, not as zero', () => {
  for (const by of ['wear', 'inlet', 'power', 'loss']) expect(look(by)).toEqual(['', '–', '0%'])
  expect(look('loss', {}, 0)).toEqual(['', '0', '0%'])
  expect(look('loss', {}, 2)).toEqual(['warn', '2', '21%'])
})

it('the rack view shows an offline node as offline in every colour mode', () => {
  for (const by of Object.keys(COLOURINGS)) {
    expect(look(by, { phase: 'Offline', trouble: 'HostOffline' })).toEqual(['bad', 'Offline', '0%'])
  }
})
