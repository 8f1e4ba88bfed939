/**
 * A name that is used again inherits nothing. The kinds, fields and list methods come from the
 * registry and the API, and the whole store is searched, so a new reference cannot go unnoticed.
 */
import type { ListBackupsResponse } from '@keelson/shared/api'
import { type DescMessage, ScalarType, typeOf } from '@keelson/shared/fields'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { OWNED_KINDS } from '../../coordinator/src/kinds/index.ts'
import { KINDS } from '../../coordinator/src/kinds/registry.ts'
import { deriveDesiredState } from '../../coordinator/src/nodes/dispatch/index.ts'
import { RECORD_KINDS, type RecordKind } from '../../coordinator/src/state/index.ts'
import { type BackupCluster, startBackupCluster } from './backup-cluster.ts'
import { nic, vm } from './examples.ts'
import { NAMES, OWNED, SIZE, startReferringCluster } from './reused-names-cluster.ts'

/** Where the name of any deleted object may remain, by path prefix, and why that is harmless. */
const HISTORY: Readonly<Record<string, string>> = {
  'event.': 'tenants see only events since their creation',
  'formerName.': 'keeps a stored name from a namesake; tenants ignore those before their creation',
  'operation.': 'finished; tenants and request IDs ignore older ones',
  'securityAudit.': 'tenants see only entries since their creation',
}

const RULE = 'the API defines placement rules by name, so that they apply to a replacement'
const BY_UID = 'matched by UID'

/** The same for each kind of name. */
const MAY_REMAIN: Readonly<Record<keyof typeof NAMES, Readonly<Record<string, string>>>> = {
  tenant: {
    'deletedTenant.id': 'keeps groups and usage from the new tenant',
    'tenantUsage.id': 'kept for billing, and hidden from the new tenant',
    'dataBackup.source.vm.routers.spec.peers': 'peerings are never restored',
  },
  node: {
    'generation.id': 'a counter that must never decrease',
    'joinToken.node': 'unused, and so meant for the replacement',
    'virtualMachine.spec.rules.': RULE,
    'volume.spec.rules.': RULE,
    'volume.spec.nodes': RULE,
    'volume.status.conditions.message': 'quotes such a rule',
  },
  virtualMachine: {
    'dataBackup.': BY_UID,
    'vmSnapshot.spec.virtualMachine': BY_UID,
    'virtualMachine.spec.rules.affinities.': RULE,
    'volume.spec.rules.affinities.': RULE,
  },
  volume: {
    'dataBackup.': BY_UID,
    'vmSnapshot.status.vmSpec.disks.': 'clones and rollbacks ignore a newer volume',
    'virtualMachine.spec.rules.affinities.': RULE,
    'volume.spec.rules.affinities.': RULE,
  },
}

/** Kinds of which the cluster has no record, and why they need none. */
const NOT_CREATED: Partial<Record<RecordKind, string>> = {
  dataBackupJob: 'ends with its operation',
  dataBackupRestore: 'ends with its operation',
  deletedTenant: 'written by the deletion',
  diskTask: "deleted with the node's inventory",
  formerName: 'written by the deletion',
  hardwareProfile: 'names no object',
  idempotencyKey: BY_UID,
  managedApp: 'reported by the Kubernetes layer, which replaces it when the UID changes',
  managedAppUsage: 'kept for billing, and hidden from a newer tenant',
  networkSecret: 'names no object',
  notificationQueue: 'history, which only administrators receive',
  notificationSecret: 'names no object',
  notificationTarget: 'names no object',
  position: 'names no object',
  rebalance: 'history once its operation has ended',
  rebalanceHistory: 'matches VMs by UID, and only keeps one off a node for a week',
  securityAudit: 'history',
  securityAuditExpiry: 'history',
  settings: 'names no object',
  terms: 'names no object',
  trafficCounters: BY_UID,
  volumeExport: BY_UID,
  wireguard: BY_UID,
}

const REFERENCE = /(node|tenant|volume|machine|vm|parent|peer)s?$|^names$/i

let cluster: BackupCluster
beforeAll(async () => {
  cluster = await startReferringCluster()
})
afterAll(() => cluster[Symbol.asyncDispose]())

/** The paths of all IDs, keys and values in the store that contain the name as a word. */
function pathsNaming(name: string): string[] {
  const word = new RegExp(`\\b${name}\\b`)

  function search(value: unknown, path: string): string[] {
    if (typeof value === 'string') return word.test(value) ? [path] : []
    if (Array.isArray(value)) return value.flatMap((one) => search(one, path))
    return Object.entries(value ?? {}).flatMap(([key, one]) => [
      ...search(key, path),
      ...search(one, `${path}.${key}`),
    ])
  }

  const paths = RECORD_KINDS.flatMap((kind) =>
    [...cluster.state.table(kind).entries()].flatMap(([id, record]) =>
      search([{ id }, record], kind),
    ),
  )

  return [...new Set(paths)]
}

function expectForgotten(kind: keyof typeof NAMES): void {
  const allowed = Object.keys({ ...HISTORY, ...MAY_REMAIN[kind] })
  const left = pathsNaming(NAMES[kind]).filter(
    (path) => !allowed.some((one) => path.startsWith(one)),
  )

  expect.soft(left).toEqual([])
}

function referencesIn(
  { fields, name }: DescMessage,
  prefix: string,
): { field: string; path: string }[] {
  return fields.flatMap(({ localName, message, oneof, scalar }) => {
    const path = [prefix, oneof?.localName, localName].filter(Boolean).join('.')
    if (message) return prefix.includes(`.${localName}`) ? [] : referencesIn(message, path)

    const isReference = scalar === ScalarType.STRING && REFERENCE.test(localName)
    return isReference ? { field: `${name}.${localName}`, path } : []
  })
}

describe('the cluster of these tests', () => {
  it('has every kind of record, and every kind that a tenant can own', () => {
    const isMissing = (kind: RecordKind): boolean =>
      cluster.state.table(kind).size === 0 && !NOT_CREATED[kind]

    expect(RECORD_KINDS.filter(isMissing)).toEqual([])
    const owned = [...OWNED_KINDS.values()].map(({ resource }) => resource.message)
    expect(Object.keys(OWNED).sort()).toEqual(owned.sort())
  })

  it('uses every field of a spec that can name a tenant, node, VM or volume', () => {
    const used = new Set(Object.values(NAMES).flatMap(pathsNaming))
    const references = KINDS.flatMap(({ resource }) => {
      const spec = resource && typeOf(`keelson.v1.${resource.message}`).field.spec?.message
      return spec ? referencesIn(spec, `${resource.kind}.spec`) : []
    })

    const unused = [...Map.groupBy(references, ({ field }) => field)]
      .filter(([, places]) => !places.some(({ path }) => used.has(path)))
      .map(([field]) => field)

    expect(references.map(({ field }) => field)).toContain('ScheduleSpec.sourceTenants')
    expect(unused).toEqual([])
  })
})

it('a new tenant inherits nothing from a deleted tenant of the same name', async () => {
  const { call, run, state, store } = cluster
  const manifests = new Map(store.manifests)
  await call('DeleteTenant', { name: 'acme-dev' })

  for (const message of Object.keys(OWNED).reverse()) {
    await expect(call('DeleteTenant', { name: 'acme' })).rejects.toThrow('owns')
    await run(`Delete${message}`, { name: 'acme/own' })
  }

  await run('DeleteTenant', { name: 'acme' })
  expectForgotten('tenant')
  expect([...state.table('schedule').values()]).toMatchObject([
    { spec: { sourceTenants: ['other'] } },
  ])
  for (const name of ['acme', 'fresh']) await call('CreateTenant', { name, spec: { quota: {} } })

  // As if a target with the backups of the deleted tenant were connected again.
  for (const [uid, manifest] of manifests) store.manifests.set(uid, manifest)
  await run('ScanBackupTarget', { name: 'nas' })

  const restore = { backup: 'own', dryRun: true }
  expect(await call('RestoreBackup', restore)).toMatchObject({
    virtualMachine: { meta: { tenant: undefined }, spec: { interfaces: [] } },
  })
  expect(await call('RestoreBackup', { ...restore, name: 'acme/own' })).toMatchObject({
    virtualMachine: { meta: { tenant: 'acme' }, spec: { interfaces: [{ name: 'eth0' }] } },
  })

  const lists = [...Object.keys(OWNED), 'Event', 'Operation', 'Tenant'].map((one) => `List${one}s`)
  for (const method of [...lists, 'ListTenantUsage', 'ListBackupCoverage']) {
    const count = async (tenant: string): Promise<number> =>
      Object.values(await call(method, {}, tenant)).find(Array.isArray)!.length

    expect(await count('acme'), method).toBe(await count('fresh'))
  }

  expect(await call('ListTenantUsage', { tenant: 'acme' })).toMatchObject({ usage: [] })
  expect(await call('ListTenantUsage', {})).toMatchObject({ usage: [{ tenant: 'acme' }] })
  await call('CreateVolume', { name: 'new', spec: { ...SIZE, nodes: ['n0'] }, tenant: 'acme' })
  await run('CreateBackup', { name: 'new', volume: 'new' }, 'acme')

  await using recovered = await startBackupCluster(store, 2)
  await recovered.wait(5)
  expect(recovered.state.table('dataBackup').sortedIds()).toEqual([
    'new',
    'of-vm',
    'of-volume',
    'own',
  ])

  const { backups } = (await recovered.call('ListBackups', {})) as ListBackupsResponse
  expect(new Set(backups.flatMap(({ status }) => status?.formerTenantUid ?? [])).size).toBe(2)
})

it('a new VM and volume inherit no snapshots, backups, floating IP or request IDs from deleted ones of the same name', async () => {
  const { call, run, state } = cluster
  await run('DeleteVirtualMachine', { name: 'erp', keepVolumes: true })
  await run('DeleteSnapshot', { name: 'first' })
  await cluster.wait(10)
  await run('DeleteVolume', { name: 'books' })
  expectForgotten('virtualMachine')
  expectForgotten('volume')
  await call('CreateVolume', { name: 'books', spec: { ...SIZE, nodes: ['n0'] } })

  const disks = [{ name: 'root', volume: 'system' }]
  await call('CreateVirtualMachine', vm('erp', { ...nic('lan'), disks }))
  expect(state.table('router').get('edge')!.status.floatingAddresses).toEqual([])
  expect(await call('ListVmSnapshots', { virtualMachine: 'erp' })).toMatchObject({
    vmSnapshots: [],
  })

  const coverage = Object.values(await call('ListBackupCoverage', {})).find(Array.isArray)
  for (const subject of ['vm/erp', 'volume/books']) {
    expect(coverage).toContainEqual(expect.objectContaining({ subject, backupCount: 0 }))
  }

  const clone = await call('CloneVirtualMachine', { snapshot: 'first', name: 'copy', dryRun: true })
  expect(clone).toMatchObject({ virtualMachine: { spec: { disks: [{ name: 'root' }] } } })
  await call('CreateSnapshot', { name: 'first', volume: 'books' })
  await run('RollbackSnapshot', { snapshot: 'first', requestId: 'deploy' })
  expect(state.volumes.get('books')!.status.contentUid).toBeDefined()
})

it('a new node gets none of the desired state of a deleted node of the same name', async () => {
  const { agents, call, state } = cluster
  agents[3]!.disconnect()
  for (const agent of agents) agent.losePeer('n3')
  await cluster.wait(10)
  await call('ConfirmNodeOff', { name: 'n3' })
  await call('DeleteNode', { name: 'n3', lost: true })
  await cluster.wait(21)
  expectForgotten('node')

  const { admission, pipeline } = cluster.term()
  const token = [...state.joinTokens.values()].findLast(({ node }) => node === 'n3')!
  await pipeline.submit(
    admission.plain('EnrollNode', 'node/n3', {
      node: 'n3',
      labels: {},
      machineKeySha256: 'another server',
      joinTokenId: token.id,
      joinSecretSha256: token.secretSha256,
    }),
  )

  const { items = [], pools, replicas, snapshots } = deriveDesiredState(state, 'n3')
  expect([items, pools, replicas, snapshots].flat()).toEqual([])
  await call('DeleteNode', { name: 'n3' })
  expect(state.joinTokens.has(token.id)).toBe(false)
})
