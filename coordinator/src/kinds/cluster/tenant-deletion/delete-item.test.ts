/** A tenant's deletion during other work. `test/requests` deletes every kind of resource. */
import { expect, it } from 'vitest'
import { importRequest } from '../../../testing/operations/imports.ts'
import { prepareCluster } from '../../../testing/operations/index.ts'

it("a tenant's deletion discards a VM whose import has not finished", async () => {
  const cluster = await prepareCluster({ prepare: ['tenant make', 'tenant create shop'] })
  const { run, stamp, state } = cluster
  const request = importRequest(stamp('imported-root').uid)
  run('ImportVirtualMachine', 'imported', { ...request, tenant: 'shop' })

  const deletion = { name: 'shop', deleteBackups: false, force: false }
  const { operation = '' } = run('DeleteTenantTree', 'shop', deletion)
  run('AdvanceOperation', '', { name: operation })

  expect([...state.virtualMachines.values()]).toMatchObject([
    { meta: { tenant: 'shop', deletionRequestedAt: expect.any(Number) } },
  ])

  cluster.settle()
  expect(state.operations.get(operation)?.phase).toBe('Succeeded')
  expect(state.volumes.sortedIds()).toEqual(['v'])
})
