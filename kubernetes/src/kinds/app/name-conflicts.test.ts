import { setImmediate } from 'node:timers/promises'
import { expect, it } from 'vitest'
import type { KubeObject } from '../../api-server/index.ts'
import { TENANT_ANNOTATION } from './live.ts'
import { unlessNamesTaken } from './name-conflicts.ts'

const KIND = { apiVersion: 'kubeovn.io/v1', kind: 'Vpc', plural: 'vpcs' }
const OBJECTS = new Map([['vpc', { ...KIND, metadata: { name: 'vpc-1' } }]])

it('when two tenants request the same object name concurrently, only one gets it, until that object is deleted', async () => {
  let stored: KubeObject | undefined
  const live = { kindOf: async () => KIND, get: async () => stored }
  const create = (tenant: string): Promise<string> =>
    unlessNamesTaken(live, tenant, OBJECTS, async () => {
      await setImmediate()
      stored = { metadata: { name: 'vpc-1', annotations: { [TENANT_ANNOTATION]: tenant } } }
      return 'applied'
    }).catch(String)

  expect(await Promise.all([create('tenant-a'), create('tenant-b')])).toEqual([
    'applied',
    expect.stringContaining('Vpc vpc-1 belongs to another tenant'),
  ])
  expect(await create('tenant-a')).toBe('applied')
  stored = undefined
  expect(await create('tenant-b')).toBe('applied')
})
