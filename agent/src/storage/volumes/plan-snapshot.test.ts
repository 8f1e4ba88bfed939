import { expect, it } from 'vitest'
import {
  desiredReplica,
  desiredSnapshot,
  desiredState,
  listed,
  showPlan as show,
  snapshot,
  storageView,
  volume,
} from './fixture.ts'

const vanished = { kind: 'Unlisted', problem: 'gone', state: 'Lost' } as const
const asked = 'its removal was requested'

const snapshots = [
  {
    title: 'keeps a snapshot Pending until its volume has been created',
    desired: desiredState({ replicas: [desiredReplica('v1')], snapshots: [desiredSnapshot('s1')] }),
    view: storageView({ p1: listed() }),
    expected: [
      'EnsureReplica replica/v1: it does not exist yet',
      'pool/p1 Ready',
      'replica/v1 Pending being created',
      'snapshot/s1 Pending waiting for volume v1',
    ],
  },
  {
    title: 'fails a snapshot whose volume is on another node or is being removed',
    desired: desiredState({
      replicas: [desiredReplica('v2', { intent: 'Absent' })],
      snapshots: [desiredSnapshot('s1'), desiredSnapshot('s2', { volumeUid: 'v2' })],
    }),
    view: storageView({ p1: listed() }),
    expected: [
      'pool/p1 Ready',
      'replica/v2 Absent',
      'snapshot/s1 Failed its volume v1 is not on this node',
      'snapshot/s2 Failed its volume v2 is not on this node',
    ],
  },
  {
    title: 'does not retake a snapshot whose data is lost',
    desired: desiredState({
      replicas: [desiredReplica('v1', { provisioned: true })],
      snapshots: [desiredSnapshot('s1'), desiredSnapshot('s2', { provisioned: true })],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')], everSeen: ['s1'] }) }),
    expected: [
      'pool/p1 Ready',
      'replica/v1 Ready',
      'snapshot/s1 Failed its data is gone from pool p1; it is not taken again',
      'snapshot/s2 Failed its data is gone from pool p1; it is not taken again',
    ],
  },
  {
    title: 'fails an existing snapshot when its pool vanishes, and keeps a new one Pending',
    desired: desiredState({
      snapshots: [desiredSnapshot('s1'), desiredSnapshot('s2', { provisioned: true })],
    }),
    view: storageView({ p1: vanished }),
    expected: [
      'PreparePool pool/p1: gone',
      'pool/p1 Failed gone',
      'snapshot/s1 Pending waiting for pool p1: gone',
      'snapshot/s2 Failed waiting for pool p1: gone',
    ],
  },
  {
    title: 'removes snapshots before volumes',
    desired: desiredState({
      replicas: [desiredReplica('v1', { intent: 'Absent' })],
      snapshots: [
        desiredSnapshot('s1', { intent: 'Absent' }),
        desiredSnapshot('s2', { intent: 'Absent' }),
      ],
    }),
    view: storageView({ p1: listed({ volumes: [volume('v1')], snapshots: [snapshot('s1')] }) }),
    expected: [
      `RemoveSnapshot snapshot/s1: ${asked}`,
      `RemoveReplica replica/v1: ${asked}`,
      'pool/p1 Ready',
      'replica/v1 Pending being removed',
      'snapshot/s1 Pending being removed',
      'snapshot/s2 Absent',
    ],
  },
]

it.each(snapshots)('the storage planner $title', ({ desired, view, expected }) => {
  expect(show(desired, view)).toEqual(expected)
})
