import { expect, it } from 'vitest'
import { createAppController, requeueDelayMs } from './controller.ts'
import { readApps } from './index.ts'

const BEGAN = Date.UTC(2026, 0, 1)
const since = new Date(BEGAN).toISOString()
const condition = { type: 'Ready', status: 'False', reason: 'Waiting', message: '' } as const
const order = {
  metadata: { name: 'a' },
  status: { conditions: [{ ...condition, lastTransitionTime: since }] },
}

it.each([
  [0, 10_000],
  [30_000, 30_000],
  [86_400_000, 60_000],
  [-5_000, 10_000],
])('an app that has been waiting for %i ms is reconciled again after %i ms', (waitedMs, nextMs) => {
  expect(requeueDelayMs(order, BEGAN + waitedMs)).toBe(nextMs)
})

it('schedules the next reconcile in 10 s for an app that has no status yet', () => {
  expect(requeueDelayMs({ metadata: { name: 'a' } }, BEGAN)).toBe(10_000)
})

it('applies no objects for an app that is being deleted, even if the cache does not show the deletion yet', async () => {
  const apps = await readApps(new URL('../../../../bundles/apps/', import.meta.url))
  const metadata = { name: 'a', namespace: 'tenant-shop' }
  const cache = { all: () => new Map([['tenant-shop/a', { metadata }]]), onChange: () => undefined }
  const requested: string[] = []
  const api = {
    async get(_: unknown, key: string) {
      requested.push(key)
      return { metadata: { ...metadata, deletionTimestamp: since } }
    },
  }

  const context = { api, objects: () => cache, now: () => BEGAN }

  await createAppController(apps[0]!, context as never, { offer() {} } as never).reconcile(
    'tenant-shop/a',
  )

  expect(requested).toEqual(['tenant-shop/a'])
})
