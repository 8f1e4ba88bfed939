import type { Move, MoveStatus, RebalanceLimits, VolumeSpec } from '@keelson/shared/model'
import { describe, expect, it } from 'vitest'
import type { RebalanceRecord } from '../../../state/index.ts'
import { convergedReport, createPopulatedWorld, type World } from '../../../testing/index.ts'
import { nextMoves } from './next-moves.ts'
import { rebalanceOperation } from './operation-type.ts'

const GIB = 2 ** 30
const NOW = Date.UTC(2026, 0, 5, 9)

const FREE: RebalanceLimits = {
  movesPerNode: 10,
  movesPerDomain: 10,
  failureDomain: '',
  bandwidthBytesPerSecond: 0,
  windows: [],
}

/** Nodes n0 and n3 in rack r0, n1 in r1, n2 in r2; volumes with replicas on the given nodes. */
function world(places: Readonly<Record<string, readonly string[]>>): World {
  const made = createPopulatedWorld()
  for (const [name, nodes] of Object.entries(places)) {
    const spec: VolumeSpec = {
      sizeBytes: GIB,
      storageClass: '',
      pool: '',
      replicas: nodes.length,
      nodes,
      sourceSnapshot: '',
    }

    made.run('CreateVolume', name, { name, labels: {}, spec })
    const volume = made.state.volumes.get(name)!
    const free = { ...volume, spec: { ...spec, nodes: [] } }
    made.state.apply([{ kind: 'volume', id: name, value: free }], made.state.revision + 1)
  }

  for (const node of made.state.nodes.sortedIds()) {
    made.run('RecordObserved', node, { node, observed: convergedReport(made.state, node) })
  }

  return made
}

function move(number: number, subject: string, over: Partial<Move> = {}): Move {
  return {
    number,
    kind: 'Replica',
    subject: `volume/${subject}`,
    fromNode: 'n0',
    fromPool: 'p0',
    toNode: 'n2',
    toPool: 'p0',
    copiedBytes: GIB,
    gain: 0,
    reason: '',
    after: [],
    ...over,
  }
}

function rebalance(
  moves: readonly Move[],
  over: Partial<RebalanceRecord> = {},
  phases: readonly MoveStatus['phase'][] = [],
): RebalanceRecord {
  return {
    operation: 'op-1',
    plan: {
      id: 'plan-1',
      objective: 'Spread',
      moves,
      copiedBytes: 0,
      resourceVersion: 1,
      imbalanceBefore: 1,
      imbalanceAfter: 0,
      summary: '',
    },
    phase: 'Running',
    limits: FREE,
    moves: moves.map(({ number }, index) => ({
      number,
      phase: phases[index] ?? 'Waiting',
      copiedBytes: 0,
      message: '',
    })),
    ...over,
  }
}

/** The outcome for each move, as "1 starts", "2 waits: …", "3 is skipped: …". */
function outcomes({ state }: World, record: RebalanceRecord, now = NOW): string[] {
  const { skip, start, waiting } = nextMoves(state, record, now)
  return [
    ...start.map(({ number }) => `${number} starts`),
    ...waiting.map(({ number, why }) => `${number} waits: ${why}`),
    ...skip.map(({ number, why }) => `${number} is skipped: ${why}`),
  ].sort()
}

const TWO = { a: ['n0', 'n1'], b: ['n0', 'n1'], c: ['n1', 'n3'] }

describe('the order of moves', () => {
  const chain = [move(1, 'a'), move(2, 'b', { after: [1] }), move(3, 'c', { fromNode: 'n3' })]
  const cases: [name: string, phases: readonly MoveStatus['phase'][], expected: string[]][] = [
    ['independent moves start at once', [], ['1 starts', '2 waits: waits for move 1', '3 starts']],
    ['a move starts once its dependency is done', ['Done'], ['2 starts', '3 starts']],
    ['a move starts if its dependency was skipped', ['Skipped'], ['2 starts', '3 starts']],
    ['a move starts if its dependency has failed', ['Failed', 'Waiting', 'Done'], ['2 starts']],
    [
      'a move waits while its dependency runs',
      ['Running', 'Waiting', 'Done'],
      ['2 waits: waits for move 1'],
    ],
  ]

  it.each(cases)('%s', (_name, phases, expected) => {
    expect(outcomes(world(TWO), rebalance(chain, {}, phases))).toEqual(expected)
  })
})

describe('the concurrency and bandwidth limits of a rebalance', () => {
  const both = [move(1, 'a'), move(2, 'b'), move(3, 'c', { fromNode: 'n3', toNode: 'n2' })]
  const cases: [name: string, limits: Partial<RebalanceLimits>, expected: string[]][] = [
    ['all moves start if no limit is reached', {}, ['1 starts', '2 starts', '3 starts']],
    [
      'the limit per node counts both incoming and outgoing moves',
      { movesPerNode: 1 },
      ['1 starts', '2 waits: n0 has 1 of at most 1 moves', '3 waits: n2 has 1 of at most 1 moves'],
    ],
    [
      'a third move waits if the limit per rack is two',
      { movesPerDomain: 2 },
      ['1 starts', '2 starts', '3 waits: rack r0 has 2 of at most 2 moves'],
    ],
    [
      'the limit per domain does not apply if no node has the domain label',
      { movesPerDomain: 1, failureDomain: 'room' },
      ['1 starts', '2 starts', '3 starts'],
    ],
    [
      'a bandwidth limit lets one move copy at a time',
      { bandwidthBytesPerSecond: GIB },
      [
        '1 starts',
        '2 waits: move 1 uses the bandwidth of 1 GiB/s',
        '3 waits: move 1 uses the bandwidth of 1 GiB/s',
      ],
    ],
    [
      'no move starts in a time window without bandwidth',
      { windows: [{ startMinute: 8 * 60, endMinute: 10 * 60, bandwidthBytesPerSecond: 0 }] },
      [1, 2, 3].map(
        (number) => `${number} waits: the policy allows no rebalance bandwidth at this time of day`,
      ),
    ],
  ]

  it.each(cases)('%s', (_name, limits, expected) => {
    const record = rebalance(both, { limits: { ...FREE, ...limits } })
    expect(outcomes(world(TWO), record)).toEqual(expected)
  })

  it('a replica move that was started outside the rebalance counts against the limit per node', () => {
    const made = world(TWO)
    const fields = { volume: 'b', fromNode: 'n0', toNode: 'n2', toPool: '' }
    made.run('MoveReplica', 'b', fields)
    const record = rebalance(both, { limits: { ...FREE, movesPerNode: 1 } })
    expect(outcomes(made, record)).toEqual([
      '1 waits: n0 has 1 of at most 1 moves',
      '2 is skipped: volume/b already has a replica on n2',
      '3 waits: n2 has 1 of at most 1 moves',
    ])
  })

  it('a replica move waits while another replica of the same volume is moving', () => {
    const made = world(TWO)
    made.run('MoveReplica', 'b', { volume: 'b', fromNode: 'n0', toNode: 'n2', toPool: '' })
    const record = rebalance([move(1, 'b', { fromNode: 'n1', toNode: 'n3' })])
    expect(outcomes(made, record)).toEqual(['1 waits: a replica is moving from n0 to n2'])
  })
})

describe('a planned move', () => {
  const cases: [name: string, move: Move, why: string][] = [
    ['is skipped if its volume is deleted', move(1, 'gone'), 'volume/gone is gone'],
    [
      'is skipped if the source has no replica',
      move(1, 'c'),
      'volume/c has no replica on n0 any more',
    ],
    [
      'is skipped if the destination has a replica',
      move(1, 'a', { toNode: 'n1' }),
      'volume/a already has a replica on n1',
    ],
    [
      'is skipped if its VM is deleted',
      move(1, 'a', { kind: 'Migrate', subject: 'vm/web' }),
      'vm/web is gone',
    ],
    [
      'is skipped if the destination is now fuller than the source',
      move(1, 'c', { fromNode: 'n3', toNode: 'n0', gain: 0.1 }),
      'n0 now has 16.7 % of its storage allocated, n3 8.3 %',
    ],
    [
      'is skipped if it would add a replica',
      move(1, 'a', { kind: 'AddReplica' }),
      'a rebalance adds no replicas',
    ],
  ]

  it.each(cases)('%s', (_name, one, why) => {
    expect(outcomes(world(TWO), rebalance([one]))).toEqual([`1 is skipped: ${why}`])
  })

  it('may go to a destination that is fuller than its source if its only purpose is to free capacity for other moves', () => {
    const one = move(1, 'c', { fromNode: 'n3', toNode: 'n0', gain: 0 })
    expect(outcomes(world(TWO), rebalance([one]))).toEqual(['1 starts'])
  })
})

it('a rebalance that is blocked by the limit of moves per node reports which running move it is waiting for', () => {
  const { run, state } = world(TWO)
  run('MoveReplica', 'a', { volume: 'a', fromNode: 'n0', toNode: 'n3', toPool: '' })
  const record = rebalance([move(1, 'b')], { limits: { ...FREE, movesPerNode: 1 } })
  expect(rebalanceOperation.waitingFor(state, record)[0]?.reason).toContain('on volume/a')
})
