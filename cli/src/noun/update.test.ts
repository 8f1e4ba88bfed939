/** Update commands when the resource changes between their read and their write. */
import { contractOf } from '@keelson/shared/contract'
import { KeelsonError } from '@keelson/shared/errors'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { createFakeCluster, type FakeCluster } from '../testing/index.ts'

let cluster: FakeCluster
beforeAll(async () => {
  cluster = await createFakeCluster()
})
afterAll(() => cluster.close())

describe.each([
  ['vm update a --cpu 2', 'machines', 'VirtualMachine', { runPolicy: 2 }],
  ['bridge update a --port e0', 'bridges', 'Bridge', { ports: ['e1'] }],
  ['network update a --share', 'networks', 'Network', { isolatePorts: true }],
  ['router update a --network lan', 'routers', 'Router', { networks: ['wan'] }],
  ['tenant update a --vms 2', 'tenants', 'Tenant', { maxPriority: 1 }],
  ['backup-target update a --bandwidth 0', 'backupTargets', 'BackupTarget', { readOnly: true }],
] as const)('"%s" after a resource version conflict', (line, service, resource, otherSpec) => {
  const { item, message } = contractOf(resource)
  const responseAt = (resourceVersion: number, uid: string, spec: object): object => ({
    [item]: message.fromJSON({ meta: { name: 'a', uid, resourceVersion }, spec }),
  })

  it.each([
    ['retries if the spec is unchanged', 'first', {}, { code: 0, sent: [7n, 8n] }],
    ['fails if the spec has changed', 'first', otherSpec, { code: 6, sent: [7n] }],
    ['fails if the resource was recreated', 'second', {}, { code: 6, sent: [7n] }],
  ])('%s', async (_, uid, spec, expected) => {
    const sent: bigint[] = []
    const later = responseAt(8, uid, spec)

    async function update(request: { expectedResourceVersion: bigint }): Promise<object> {
      sent.push(request.expectedResourceVersion)
      if (request.expectedResourceVersion === 8n) return later
      throw new KeelsonError('ABORTED', 'it has changed')
    }

    const get = async () => (sent.length === 0 ? responseAt(7, 'first', {}) : later)
    cluster.services = { [service]: { [`get${resource}`]: get, [`update${resource}`]: update } }

    const { code, stderr } = await cluster.run(`${line} --dry-run`)
    expect({ code, sent }, stderr).toEqual(expected)
  })
})
