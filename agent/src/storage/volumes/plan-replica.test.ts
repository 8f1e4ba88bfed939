import { describe, expect, it } from 'vitest'
import { abilities, desiredReplica, desiredState, listed, storageView } from './fixture.ts'
import { planStorage } from './plan.ts'

describe('a tie-breaker', () => {
  const witness = { role: 'TieBreaker', poolUid: '', drbdNodeId: 2 } as const
  const desired = desiredState({
    replicas: [
      desiredReplica('v1', witness),
      desiredReplica('v2', { ...witness, intent: 'Absent' }),
      desiredReplica('v3', { ...witness, role: 'Diskless' }),
    ],
  })

  const cases: [name: string, replication: boolean, phases: string[]][] = [
    ['is Ready at once with simulated replication', true, ['Ready', 'Absent', 'Failed']],
    ['fails without DRBD, but can be removed', false, ['Failed', 'Absent', 'Failed']],
  ]

  it.each(cases)('%s', (_name, replication, phases) => {
    const planned = planStorage(desired, storageView({ p1: listed() }), {
      ...abilities,
      replication,
    })

    expect(planned.replicas.map(({ observed }) => observed.phase)).toEqual(phases)

    for (const { created, observed, step } of planned.replicas) {
      expect({ created, step }).toEqual({ created: undefined, step: undefined })
      expect(observed).toMatchObject({ devicePath: '', sizeBytes: 0, allocatedBytes: 0 })
    }
  })
})
