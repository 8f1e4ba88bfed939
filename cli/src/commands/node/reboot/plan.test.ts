import { describe, expect, it } from 'vitest'
import { currentRebootStage, type NodeObservation, nextStep, type RebootStage } from './plan.ts'
import {
  formatRebootMarker,
  REBOOT_LABEL,
  type RebootMarker,
  readRebootMarker,
} from './progress-label.ts'

const HOUR_MS = 3_600_000

describe('the node label that records the progress of a reboot', () => {
  const mark: RebootMarker = { bootId: 'b0-01', beganAt: 1_000_000, duty: 'uncordon' }
  const read = (one: RebootMarker, now: number) =>
    readRebootMarker({ [REBOOT_LABEL]: formatRebootMarker(one) }, 'b0-02', now)

  it('is read back as it was written', () => {
    expect(read(mark, 1_000_000 + HOUR_MS)).toEqual(mark)
    expect(readRebootMarker({}, 'b0-01', 0)).toBeUndefined()
    expect(readRebootMarker({ [REBOOT_LABEL]: 'mine' }, 'b0-01', 0)).toBeUndefined()
  })

  it('stops counting as proof of a reboot after a day, but still says that the node must be uncordoned', () => {
    const later = 1_000_000 + 25 * HOUR_MS
    expect(read(mark, later)).toEqual({ ...mark, bootId: 'b0-02' })
    expect(read({ ...mark, duty: 'done' }, later)).toBeUndefined()
  })
})

describe('the reboot stage of a node', () => {
  const mark: RebootMarker = { bootId: 'old', beganAt: 0, duty: 'uncordon' }
  const seen: NodeObservation = { bootId: 'old', isOnline: true, mark, pending: '' }
  const cases: [stage: RebootStage, orders: string, change: Partial<NodeObservation>][] = [
    ['waiting', '', { mark: undefined }],
    ['waiting', '', {}],
    ['emptying', 'begun', { pending: '2 moves left' }],
    ['cordoned', 'begun', {}],
    ['leaving', 'begun told', {}],
    ['away', 'begun told', { isOnline: false }],
    ['returning', 'begun told', { bootId: 'new', pending: '1 of 2 volumes' }],
    ['back', 'begun told', { bootId: 'new' }],
    ['done', 'begun told', { bootId: 'new', mark: { ...mark, duty: 'done' } }],
    // What an earlier command left.
    ['away', '', { isOnline: false }],
    ['returning', '', { bootId: 'new', pending: '1 of 2 volumes' }],
    ['back', '', { bootId: 'new' }],
  ]

  it.each(cases)(
    'is "%s" when the steps taken so far are "%s" and the node is observed with %j',
    (stage, orders, changed) => {
      const given = { isBegun: orders.includes('begun'), isTold: orders.includes('told') }
      expect(currentRebootStage({ ...seen, ...changed }, given)).toBe(stage)
    },
  )
})

describe('the next step of a rolling reboot', () => {
  const cases: [hosts: string, maxUnavailable: number, step: string, isStopping?: true][] = [
    ['waiting waiting', 1, 'begin n1'],
    ['cordoned waiting', 1, 'reboot n1'],
    ['cordoned waiting', 2, 'begin n2'],
    ['cordoned cordoned waiting', 2, 'reboot n1 n2'],
    ['emptying waiting', 1, 'wait'],
    // What the coordinator says of others is worth nothing until it has missed the one that leaves.
    ['leaving cordoned', 2, 'wait'],
    ['away cordoned', 2, 'reboot n2'],
    ['returning cordoned', 2, 'wait'],
    ['back cordoned', 2, 'release n1'],
    ['done away waiting', 1, 'wait'],
    ['done done waiting', 1, 'begin n3'],
    ['done done', 1, 'end'],
    ['waiting waiting', 1, 'end', true],
    ['away cordoned waiting', 2, 'release n2', true],
    ['away emptying waiting', 2, 'release n2', true],
    ['away waiting', 2, 'wait', true],
  ]

  it.each(cases)(
    'for nodes in the stages "%s" and maxUnavailable %d is "%s"',
    (stages, maxUnavailable, text, isStopping) => {
      const nodes = stages
        .split(' ')
        .map((stage, index) => ({ name: `n${index + 1}`, stage: stage as RebootStage }))

      const step = nextStep(nodes, { isStopping: isStopping ?? false, maxUnavailable })
      const about = 'hosts' in step ? step.hosts : 'host' in step ? [step.host] : []
      expect([step.type, ...about].join(' ')).toBe(text)
    },
  )
})
