import { expect, it } from 'vitest'
import type { ApiServer, KubeObject, ObjectKind } from '../../api-server/index.ts'
import { createApplier } from './apply.ts'

const KIND: ObjectKind = { apiVersion: 'v1', kind: 'Thing', plural: 'things', namespaced: true }
const thing = (size: number, generation?: number) => ({
  metadata: { name: 'a', namespace: 'b', ...(generation && { generation }) },
  spec: { size },
})

it('reapplies an object if it has changed or was last applied long ago, but not merely because the controller restarted', async () => {
  let there = thing(0)
  let applied = 0
  let now = 0
  const api = {
    async apply(_kind: unknown, object: KubeObject) {
      const metadata = { ...there.metadata, ...object.metadata, generation: ++applied }
      there = { ...object, metadata } as typeof there
      return there
    },
    async patch(_kind: unknown, _key: string, change: KubeObject) {
      there = { ...there, metadata: { ...there.metadata, ...change.metadata } }
    },
  } as Partial<ApiServer> as ApiServer

  const begin = () => createApplier({ api, now: () => now })
  const first = begin()
  await first(KIND, thing(1))
  await first(KIND, thing(1))
  await begin()(KIND, thing(1), there)
  expect(applied).toBe(1)

  const second = begin()
  await second(KIND, thing(2), there)
  expect(applied).toBe(2)
  await second(KIND, thing(2), thing(2, 7))
  expect(applied).toBe(3)

  const third = begin()
  await third(KIND, thing(2), { ...there, metadata: { ...there.metadata, generation: 8 } })
  expect(applied).toBe(4)
  now += 600_000
  await third(KIND, thing(2), there)
  expect(applied).toBe(5)
})
