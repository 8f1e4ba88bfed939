import { expect, it } from 'vitest'
import { abilities, desiredReplica, desiredState, listed, storageView, volume } from './fixture.ts'
import { planStorage } from './plan.ts'

const desired = desiredState({ replicas: [desiredReplica('v1', { provisioned: true })] })
const volumes = [volume('v1')]

it.each([
  ['its volume changes', listed({ volumes: [volume('v1', { ready: false })] }), new Map()],
  ['its data is gone', listed({ missing: ['v1'] }), new Map()],
  ['a step on it has failed', listed({ volumes, uncertain: ['replica/v1'] }), new Map()],
  ['its pool is lost', { kind: 'Unlisted', problem: 'gone', state: 'Lost' } as const, new Map()],
  ['it has a file system', listed({ volumes }), new Map([['v1', 'ext4']])],
])('reuses the cached plan of an idle replica until %s', (_, pool, filesystems) => {
  const planCache = new WeakMap()
  const planOf = (p1: typeof pool, inputs: object) =>
    planStorage(desired, storageView({ p1 }), abilities, inputs).replicas[0]

  const first = planOf(listed({ volumes }), { planCache })
  expect(planOf(listed({ volumes }), { planCache })).toBe(first)

  const next = planOf(pool, { planCache, filesystems })
  expect(next).not.toEqual(first)
  expect(next).toEqual(planOf(pool, { filesystems }))
})
