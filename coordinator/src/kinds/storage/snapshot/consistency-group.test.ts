import type { ItemPhase } from '@keelson/shared/model'
import { beforeEach, describe, expect, it } from 'vitest'
import { deriveDesiredState } from '../../../nodes/dispatch/index.ts'
import {
  convergedReport,
  createPopulatedWorld,
  reportOf,
  type World,
} from '../../../testing/index.ts'
import { operationsDueAfterReport, runningOperationNames } from '../../index.ts'

const SPEC = { sizeBytes: 2 ** 30, storageClass: '', pool: '', replicas: 2, sourceSnapshot: '' }

describe('a snapshot of an attached, replicated volume', () => {
  let world: World
  /** The node where the volume is attached, and the node of its other replica. */
  let [user, other] = ['', '']

  beforeEach(() => {
    world = createPopulatedWorld()
    world.run('CreateVolume', 'data', { name: 'data', labels: {}, spec: { ...SPEC, nodes: [] } })

    const { replicas } = world.state.volumes.get('data')!.status

    ;[user, other] = replicas.map(({ node }) => node) as [string, string]
    for (const node of [user, other]) report(node)
    const volume = world.state.volumes.get('data')!
    const attachments = [{ node: user, attachedAt: 0 }]
    const value = { ...volume, status: { ...volume.status, attachments } }
    world.state.apply([{ kind: 'volume', id: 'data', value }], world.state.revision + 1)
    for (const node of [user, other, user, other]) report(node)
    world.run('CreateSnapshot', 's1', { name: 's1', labels: {}, volume: 'data' })
  })

  function report(node: string, observed = convergedReport(world.state, node)): void {
    world.run('RecordObserved', node, { node, observed })

    for (const name of operationsDueAfterReport(world.state, observed)) {
      world.run('AdvanceOperation', name, { name })
    }
  }

  function reportHold(node: string, phase: ItemPhase, heldMs = 0): void {
    const { uid } = world.state.snapshots.get('s1')!.status.moment!
    report(node, reportOf({ holds: [{ uid, phase, message: 'why', heldMs }] }))
  }

  function advance(): void {
    for (const name of runningOperationNames(world.state)) {
      world.run('AdvanceOperation', name, { name })
    }
  }

  const stage = () => world.state.snapshots.get('s1')?.status.moment?.stage
  const phase = () => world.state.snapshots.get('s1')?.status.phase

  const wanted = (node: string) => {
    const { holds = [], snapshots } = deriveDesiredState(world.state, node)
    return [...holds.map(({ intent }) => `hold ${intent}`), ...snapshots.map(({ name }) => name)]
  }

  const said = () => [...world.state.operations.values()].at(-1)!

  it('suspends writes before any node takes its snapshot, and resumes them after the last', () => {
    expect([stage(), wanted(user), wanted(other)]).toEqual(['Holding', ['hold Present'], []])
    report(other)
    expect(stage()).toBe('Holding')
    reportHold(user, 'Ready')
    expect([stage(), wanted(user), wanted(other)]).toEqual([
      'Taking',
      ['hold Present', 's1'],
      ['s1'],
    ])
    report(user)
    expect(stage()).toBe('Taking')
    report(other)
    expect([stage(), phase(), wanted(user)]).toEqual([
      'Releasing',
      'Pending',
      ['hold Absent', 's1'],
    ])
    reportHold(user, 'Absent', 43)
    expect([stage(), phase(), wanted(user)]).toEqual(['Taken', 'Ready', ['s1']])
    expect(said()).toMatchObject({
      phase: 'Succeeded',
      message: `taken (Reflink); writes were suspended for 43 ms on ${user}`,
    })
  })

  it.each<[what: string, happens: () => void, message: RegExp]>([
    ['writes cannot be suspended', () => reportHold(user, 'Failed'), /: why$/],
    [
      'writes resume too early',
      () => {
        reportHold(user, 'Ready')
        reportHold(user, 'Absent', 10_000)
      },
      /resumed writes before the snapshot was complete/,
    ],
    [
      'the attached node goes offline',
      () => lose(user),
      /cannot suspend writes on \S+ the node is offline/,
    ],
    [
      "the other replica's node goes offline",
      () => lose(other),
      /cannot take the snapshot on \S+ the node is offline/,
    ],
    [
      'a snapshot cannot be taken',
      () => {
        reportHold(user, 'Ready')
        const { uid } = world.state.snapshots.get('s1')!.meta
        const empty = { message: 'no space', sizeBytes: 0, allocatedBytes: 0, copiedBytes: 0 }
        report(other, reportOf({ snapshots: [{ uid, phase: 'Failed', ...empty }] }))
      },
      /: no space$/,
    ],
    ['a node does not answer in time', () => world.advance(31_000), /has not answered within 30 s/],
  ])('fails, is deleted and resumes writes when %s', (_what, happens, message) => {
    happens()
    advance()
    expect(said()).toMatchObject({ phase: 'Failed', message: expect.stringMatching(message) })
    expect(phase()).toBe('Deleting')
    expect(wanted(user)).toContain('hold Absent')
    for (const node of [user, other]) report(node)
    expect([phase(), wanted(user), wanted(other)]).toEqual([undefined, [], []])
  })

  it.each([
    [true, 'Succeeded', false],
    [false, 'Failed', undefined],
  ])(
    'survives a DRBD disconnect at resume only if the primary confirms that the replicas were in sync (confirmed=%s: %s)',
    (confirmed, result, isEqual) => {
      reportHold(user, 'Ready')
      for (const node of [user, other]) report(node)
      const volume = world.state.volumes.get('data')!
      const replication = { role: 'Secondary', disk: 'UpToDate', suspended: [], peers: [] }
      const replicas = volume.status.replicas.map((one) => ({ ...one, replication }))
      const value = {
        ...volume,
        status: { ...volume.status, replicas, phase: 'Degraded' as const },
      }

      world.state.apply([{ kind: 'volume', id: 'data', value }], world.state.revision + 1)
      advance()

      const moment = () => world.state.snapshots.get('s1')!.status.moment!
      const hold = {
        uid: moment().uid,
        phase: 'Absent',
        message: '',
        heldMs: 43,
        confirmed,
      } as const

      report(user, reportOf({ holds: [hold] }))
      expect([said().phase, moment().replicasEqual]).toEqual([result, isEqual])
    },
  )

  function lose(node: string): void {
    world.run('SetNodePhase', node, { node, phase: 'Offline', reason: 'no heartbeat' })
  }
})
