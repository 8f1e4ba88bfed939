import { expect, it } from 'vitest'
import {
  abilities,
  desiredReplica,
  desiredStateFixture,
  listedPoolFixture,
  storageViewFixture,
  volume,
} from './fixture.ts'
import { planStorage } from './plan.ts'

const desired = desiredStateFixture({ replicas: [desiredReplica('v1', { provisioned: true })] })
const volumes = [volume('v1')]

it.each([
  [
    'its volume is another',
    listedPoolFixture({ volumes: [volume('v1', { ready: false })] }),
    new Map(),
  ],
  ['its data is gone', listedPoolFixture({ missing: ['v1'] }), new Map()],
  ['a step on it has failed', listedPoolFixture({ volumes, uncertain: ['replica/v1'] }), new Map()],
  ['its pool is lost', { kind: 'Unlisted', problem: 'gone', state: 'Lost' } as const, new Map()],
  ['it has a file system', listedPoolFixture({ volumes }), new Map([['v1', 'ext4']])],
])('keeps the plan of a replica at rest until %s', (_, pool, filesystems) => {
  const atRest = new WeakMap()
  const planOf = (p1: typeof pool, inputs: object) =>
    planStorage(desired, storageViewFixture({ p1 }), abilities, inputs).replicas[0]
  const first = planOf(listedPoolFixture({ volumes }), { atRest })
  expect(planOf(listedPoolFixture({ volumes }), { atRest })).toBe(first)
  const next = planOf(pool, { atRest, filesystems })
  expect(next).not.toEqual(first)
  expect(next).toEqual(planOf(pool, { filesystems }))
})
