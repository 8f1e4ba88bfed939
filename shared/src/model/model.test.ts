import { describe, expect, it } from 'vitest'
import { AssertionError } from '../errors/index.ts'
import type {
  Condition,
  Operation,
  ReplicaPhase,
  Snapshot,
  SnapshotPhase,
  SnapshotReplica,
} from '../gen/model/index.ts'
import {
  eventMessage,
  finishOperation,
  type Replica,
  setCondition,
  snapshotPhase,
  volumePhase,
} from './index.ts'

describe('the phase of a volume', () => {
  const cases: [replicas: ReplicaPhase[], phase: string][] = [
    [['Ready'], 'Ready'],
    [['Ready', 'Ready'], 'Ready'],
    [['Ready', 'Pending'], 'Degraded'],
    [['Ready', 'Failed'], 'Degraded'],
    [['Ready', 'Unknown'], 'Degraded'],
    [['Pending', 'Pending'], 'Pending'],
    [['Pending', 'Failed'], 'Pending'],
    [['Failed', 'Unknown'], 'Failed'],
    [['Unknown'], 'Failed'],
    [['Ready', 'Deleting'], 'Ready'],
    [['Failed', 'Deleting'], 'Failed'],
    [['Deleting'], 'Pending'],
    [[], 'Failed'],
  ]

  const copies = (phases: readonly ReplicaPhase[]) =>
    phases.map((phase) => ({ role: 'Diskful', phase }) as Replica)

  it.each(cases)('with replicas in the phases %s is %s', (phases, phase) => {
    expect(volumePhase(false, copies(phases))).toBe(phase)
    expect(volumePhase(true, copies(phases))).toBe('Deleting')
  })

  it.each(cases.filter(([phases]) => phases.length > 0))(
    'with replicas in the phases %s is %s despite a diskless client',
    (phases, phase) => {
      for (const clientPhase of ['Ready', 'Failed'] as const) {
        const client = { role: 'Diskless', phase: clientPhase } as Replica
        expect(volumePhase(false, [...copies(phases), client])).toBe(phase)
      }
    },
  )

  const connections: [what: string, peers: readonly object[], phase: string][] = [
    ['is connected', [{ connection: 'Connected', replication: 'Established' }], 'Ready'],
    ['is not connected', [{ connection: 'Connecting', replication: 'Off' }], 'Degraded'],
    ['is exchanging bitmaps', [{ connection: 'Connected', replication: 'WFBitMapT' }], 'Degraded'],
    ['knows of no connection yet', [], 'Degraded'],
  ]

  it.each(connections)(
    'reflects the DRBD connection state when the second replica %s',
    (_, peers, phase) => {
      const [first, second] = copies(['Ready', 'Ready'])
      const replication = { peers: peers.map((peer) => ({ ...peer, node: 'n1' })) }
      const replicas = [
        { ...first, node: 'n1' },
        { ...second, node: 'n2', replication },
      ] as Replica[]

      expect(volumePhase(false, replicas)).toBe(phase)
    },
  )
})

describe('the phase of a snapshot', () => {
  const cases: [replicas: SnapshotPhase[], phase: SnapshotPhase][] = [
    [['Ready', 'Ready'], 'Ready'],
    [['Ready', 'Pending'], 'Pending'],
    [['Pending', 'Failed'], 'Failed'],
    [['Ready', 'Failed'], 'Failed'],
  ]

  it.each(cases)('with replicas in the phases %s is %s', (phases, phase) => {
    const replicas = phases.map((one) => ({ phase: one }) as SnapshotReplica)
    const snapshot = { meta: {}, status: { replicas } } as unknown as Snapshot
    const deleting = { ...snapshot, meta: { ...snapshot.meta, deletionRequestedAt: 1 } }
    expect(snapshotPhase(snapshot)).toBe(phase)
    expect(snapshotPhase(deleting)).toBe('Deleting')
  })
})

describe('an operation', () => {
  const operation: Operation = {
    meta: { name: 'op-1', uid: 'u', labels: {}, generation: 1, resourceVersion: 0, createdAt: 0 },
    kind: 'VolumeResize',
    subject: 'volume/data',
    phase: 'Running',
    progressPercent: 40,
    message: 'growing',
  }

  it('finishes only once, and jumps to 100 percent only on success', () => {
    const failed = finishOperation(operation, 'Failed', 'no space', 9)
    expect(failed).toMatchObject({ phase: 'Failed', message: 'no space', finishedAt: 9 })
    expect(failed.progressPercent).toBe(40)
    expect(finishOperation(operation, 'Succeeded', 'done', 9).progressPercent).toBe(100)

    for (const phase of ['Succeeded', 'Failed', 'Cancelled'] as const) {
      const ended = finishOperation(operation, phase, '', 9)
      expect(() => finishOperation(ended, 'Failed', '', 10)).toThrow(AssertionError)
    }
  })
})

describe('setting a condition', () => {
  const ready = { type: 'Ready', status: 'True', reason: 'PoolReady', message: '' } as const
  const other: Condition = { ...ready, type: 'Other', lastTransitionAt: 1 }
  const before: readonly Condition[] = [{ ...ready, lastTransitionAt: 5 }, other]

  it('returns the same array if nothing changes', () => {
    expect(setCondition(before, ready, 9)).toBe(before)
  })

  it('updates the transition time only when the status changes', () => {
    const [, kept] = setCondition(before, { ...ready, message: 'still' }, 9)
    expect(kept).toMatchObject({ message: 'still', lastTransitionAt: 5 })
    const [, moved] = setCondition(before, { ...ready, status: 'False' }, 9)
    expect(moved).toMatchObject({ status: 'False', lastTransitionAt: 9 })
  })

  it('adds a new condition and keeps the others', () => {
    expect(setCondition(before, { ...ready, status: 'False' }, 9)).toContain(other)
    expect(setCondition([], ready, 9)).toEqual([{ ...ready, lastTransitionAt: 9 }])
  })
})

it('truncates an event message to 1,000 characters of well-formed Unicode', () => {
  expect(eventMessage('short')).toBe('short')
  const long = eventMessage(`${'x'.repeat(998)}😀${'y'.repeat(1_000_000)}`)
  expect([long.length, long.isWellFormed(), long.at(-1)]).toEqual([1_000, true, '…'])
})
