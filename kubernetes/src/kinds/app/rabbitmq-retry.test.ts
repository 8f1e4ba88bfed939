import { expect, it, vi } from 'vitest'
import type { ApiServer } from '../../api-server/index.ts'
import { retryRabbitMqTopology } from './rabbitmq-retry.ts'

const VHOSTS = {
  apiVersion: 'rabbitmq.com/v1beta1',
  kind: 'Vhost',
  plural: 'vhosts',
  namespaced: true,
}

it.each([
  ['failed', 'False', {}, 2],
  ['is ready', 'True', {}, 0],
  ['waits for its deletion', 'True', { deletionTimestamp: 'now' }, 2],
])('paces the retries of a virtual host that %s', async (_, status, fields, retries) => {
  const metadata = { name: 'shop', ...fields }
  const live = {
    kindOf: async () => VHOSTS,
    get: async () => ({ metadata, status: { conditions: [{ type: 'Ready', status }] } }),
  }
  const patch = vi.fn()
  patch.mockImplementation(async (_kind, _key, change) => Object.assign(metadata, change.metadata))
  const api = { patch } as Partial<ApiServer> as ApiServer
  const owner = { namespace: 'tenant-a', recorded: [{ ...VHOSTS, id: 'shop', name: 'shop' }] }
  for (const now of [100_000, 101_000, 130_000])
    await retryRabbitMqTopology({ api, now: () => now }, live, owner)
  expect(patch.mock.calls.map(([, key]) => key)).toEqual(Array(retries).fill('tenant-a/shop'))
})
