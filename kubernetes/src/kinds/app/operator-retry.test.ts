import { expect, it, vi } from 'vitest'
import type { ApiServer } from '../../api-server/index.ts'
import { retryFailedObjects } from './operator-retry.ts'

const VHOSTS = {
  apiVersion: 'rabbitmq.com/v1beta1',
  kind: 'Vhost',
  plural: 'vhosts',
  namespaced: true,
}

const USERS = { ...VHOSTS, apiVersion: 'kafka.strimzi.io/v1beta2', kind: 'KafkaUser' }

it.each([
  ['a failed virtual host', VHOSTS, 'Ready', 'False', {}, 2],
  ['a ready virtual host', VHOSTS, 'Ready', 'True', {}, 0],
  ['a virtual host being deleted', VHOSTS, 'Ready', 'True', { deletionTimestamp: 'now' }, 2],
  ['a failed Kafka user', USERS, 'NotReady', 'True', {}, 2],
  ['a failed Kafka cluster', { ...USERS, kind: 'Kafka' }, 'NotReady', 'True', {}, 0],
])(
  'triggers rate-limited operator retries only for users and virtual hosts that failed or await deletion (case: %s)',
  async (_, kind, type, status, fields, retries) => {
    const metadata = { name: 'shop', ...fields }
    const live = {
      kindOf: async () => kind,
      get: async () => ({ metadata, status: { conditions: [{ type, status }] } }),
    }

    const patch = vi.fn()
    patch.mockImplementation(async (_kind, _key, change) =>
      Object.assign(metadata, change.metadata),
    )

    const api = { patch } as Partial<ApiServer> as ApiServer
    const owner = { namespace: 'tenant-a', recorded: [{ ...kind, id: 'shop', name: 'shop' }] }
    for (const now of [100_000, 101_000, 130_000]) {
      await retryFailedObjects({ api, now: () => now }, live, owner)
    }

    expect(patch.mock.calls.map(([, key]) => key)).toEqual(Array(retries).fill('tenant-a/shop'))
  },
)
