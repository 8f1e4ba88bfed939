import { ConditionStatus, ReplicaPhase, Volume } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { isUsableOn } from './publish.ts'
import { volumeWaitTarget } from './volumes.ts'

const READY = { node: 'n1', phase: ReplicaPhase.REPLICA_PHASE_READY }

it.each([
  ['an unreplicated volume', {}, true],
  ['a primary', { drbdNodeId: 0, replication: { role: 'Primary' } }, true],
  [
    'a node that awaits its promotion',
    { drbdNodeId: 0, replication: { role: 'Secondary' } },
    false,
  ],
  ['a node that has not reported a role', { drbdNodeId: 0 }, false],
])('publishing ends only on a node that can open the device: %s', (_, replica, expected) => {
  const volume = Volume.fromPartial({ status: { replicas: [{ ...READY, ...replica }] } })
  expect([isUsableOn(volume, 'n1'), isUsableOn(volume, 'n2')]).toEqual([expected, false])
})

it('a wait that times out says why the attached node cannot write', () => {
  const message = 'n2 may have writes that n1 lacks'
  const conditions = [{ type: 'Writable', status: ConditionStatus.CONDITION_STATUS_FALSE, message }]
  const volume = Volume.fromPartial({ status: { conditions, replicas: [READY] } })

  expect(volumeWaitTarget('data').problemsOf(volume)).toEqual([message])
})
