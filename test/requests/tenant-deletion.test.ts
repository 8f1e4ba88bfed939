/** Cascading deletion of a tenant that owns every kind of resource. */
import type { DeleteTenantResponse } from '@keelson/shared/api'
import type { Operation } from '@keelson/shared/model'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { OWNED_KINDS, objectsBlockingDeletion } from '../../coordinator/src/kinds/index.ts'
import type { BackupCluster } from './backup-cluster.ts'
import type { Call } from './cluster.ts'
import { nic, vm } from './examples.ts'
import { SIZE, startReferringCluster } from './reused-names-cluster.ts'

const CASCADE = { name: 'acme', cascade: true }

let cluster: BackupCluster
const call: Call = (...args) => cluster.call(...args)
const cascade = (fields: object = {}): Promise<DeleteTenantResponse> =>
  cluster.submit('DeleteTenant', { ...CASCADE, ...fields }) as Promise<DeleteTenantResponse>

const owned = (): string[] =>
  ['acme', 'acme-dev'].flatMap((tenant) => objectsBlockingDeletion(cluster.state, tenant))

const protect = (enabled: boolean): Promise<object> =>
  cluster.submit('ProtectVolume', { name: 'acme/own', enabled })

async function after(seconds: number, operation: string): Promise<Operation> {
  await cluster.wait(seconds)
  return cluster.state.operations.get(operation)!
}

beforeAll(async () => {
  cluster = await startReferringCluster()
  const disks = [
    { name: 'root', newVolume: { spec: { ...SIZE, replicas: 2, nodes: ['n1', 'n2'] } } },
  ]

  await call('CreateVirtualMachine', {
    ...vm('app', { disks, rules: { nodes: ['n1'] } }),
    tenant: 'acme-dev',
  })
  await call(
    'CreateSecurityGroup',
    { name: 'peer', spec: { rules: [{ groups: ['own'] }] } },
    'acme',
  )
  await call(
    'UpdateSecurityGroup',
    { name: 'own', spec: { rules: [{ groups: ['peer'] }] } },
    'acme',
  )

  // More than fit in one transaction.
  for (let index = 0; index < 70; index++) {
    await cluster.submit('CreateSecurityGroup', { name: `g${index}`, spec: {} }, 'acme')
  }
})
afterAll(() => cluster[Symbol.asyncDispose]())

it('the dry run of a cascading tenant deletion lists every resource of the tenant', async () => {
  const { revision } = cluster.state
  const { resources } = (await cascade({ dryRun: true, deleteBackups: true })).deletionPlan!
  expect(resources.toSorted()).toEqual([...owned(), 'tenant/acme', 'tenant/acme-dev'].sort())
  expect(new Set(resources.map((subject) => subject.split('/')[0])).size).toBe(OWNED_KINDS.size + 1)
  expect((await cascade({ dryRun: true })).deletionPlan).toMatchObject({ keptBackupCount: 1 })
  expect(cluster.state.revision).toBe(revision)
})

it('only cluster administrators may delete a tenant with its resources, and never the root tenant', async () => {
  const child = { ...CASCADE, name: 'acme-dev' }
  await expect(call('DeleteTenant', child, 'acme')).rejects.toThrow('cluster administrator')
  await expect(call('DeleteTenant', child, '', { role: 'kubernetes' })).rejects.toThrow(
    'cluster administrator',
  )
  await expect(cascade({ name: 'root' })).rejects.toThrow('root tenant')
})

it('a tenant deletion does not start while one of its resources is protected, or used by another owner', async () => {
  await protect(true)
  await expect(cascade({ force: true })).rejects.toMatchObject({ reason: 'protected' })
  await protect(false)
  await call('CreateVirtualMachine', vm('monitor', nic('acme/own')))
  await expect(cascade()).rejects.toThrow('network/acme/own is used by another owner')
  await cluster.run('DeleteVirtualMachine', { name: 'monitor' })
})

it('a tenant deletion pauses at a resource that was protected after it began, refuses changes, and can be cancelled', async () => {
  const before = owned()
  const { operation } = await cascade()
  await protect(true)
  expect((await after(8, operation)).waiting?.remedy).toBe(
    'keelson volume protection disable acme/own',
  )
  expect(await cascade()).toMatchObject({ operation })
  await expect(cascade({ deleteBackups: true })).rejects.toThrow('with other options')

  for (const attempt of [
    () => cascade({ name: 'acme-dev' }),
    () => call('CreateVolume', { name: 'late', tenant: 'acme-dev', spec: SIZE }),
    () => call('CreateTenant', { name: 'acme-new', spec: { parent: 'acme', quota: {} } }),
    () => call('DeleteBackup', { name: 'own' }, 'acme'),
  ]) {
    await expect(attempt()).rejects.toMatchObject({ reason: 'deleting' })
  }

  await call('CancelOperation', { name: operation })
  await call('ProtectVolume', { name: 'own', enabled: false }, 'acme')
  await cluster.wait(3)
  expect(owned()).toEqual(before)
})

it('a tenant deletion waits for an offline node, survives a leader change, and keeps backups and usage records', async () => {
  const others = [...cluster.state.volumes.values()].flatMap(({ meta }) =>
    meta.tenant ? [] : meta.name,
  )

  cluster.agents[1]!.disconnect()

  const { operation } = await cascade()
  expect((await after(15, operation)).waiting).toMatchObject({ node: 'n1' })
  expect(owned()).toContain('security-group/acme/own')
  await cluster.failOver()
  expect(await after(30, operation)).toMatchObject({ phase: 'Succeeded' })
  expect(owned()).toEqual([])
  expect(cluster.state.table('tenant').sortedIds()).toEqual(['other', 'root'])
  expect(cluster.state.volumes.sortedIds()).toEqual(others.sort())
  expect(cluster.agents.map(({ desired }) => JSON.stringify(desired())).join()).not.toContain(
    'acme',
  )
  expect(await call('ListTenantUsage', { tenant: 'acme' })).toMatchObject({ usage: { length: 2 } })

  await call('CreateTenant', { name: 'acme', spec: { quota: {} } })
  await cluster.run('ScanBackupTarget', { name: 'nas' })
  expect(owned()).toEqual([])

  const restore = (await call('RestoreBackup', { backup: 'own', name: 'acme/own' })) as {
    operation: string
  }

  expect(await after(5, restore.operation)).toMatchObject({ phase: 'Succeeded' })
})

it('a tenant deletion removes backups from their target on request, and can be retried with its idempotency key', async () => {
  const before = [...cluster.store.manifests.keys()]
  await cluster.run('CreateBackup', { name: 'last', virtualMachine: 'own' }, 'acme')
  expect(cluster.store.manifests.size).toBe(before.length + 1)

  const request = (): Promise<object> =>
    call('DeleteTenant', { ...CASCADE, deleteBackups: true }, '', { idempotencyKey: 'contract-17' })

  const { operation } = (await request()) as DeleteTenantResponse
  expect(await after(20, operation)).toMatchObject({ phase: 'Succeeded' })
  expect(await request()).toMatchObject({ operation })
  expect([...cluster.store.manifests.keys()]).toEqual(before)
})
