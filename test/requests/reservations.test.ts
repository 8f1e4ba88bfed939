/** The target of a storage migration counts as the volume itself from the start. */
import { afterEach, beforeEach, expect, it } from 'vitest'
import { startCluster, type TestCluster } from './cluster.ts'

const SIZE = { sizeBytes: 2 ** 22, replicas: 1 }

let cluster: TestCluster
let from: string
let to: string

beforeEach(async () => {
  cluster = await startCluster({ capabilities: ['volumeCopy'] })
  from = cluster.agents[0]!.node
  to = cluster.agents[1]!.node
})
afterEach(() => cluster[Symbol.asyncDispose]())

/** Starts to migrate a volume of a new tenant, and does not let the nodes copy it. */
async function beginMigration(tenant: object, volume: object, request: object = {}): Promise<void> {
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {}, ...tenant } })
  await cluster.call('CreateVolume', {
    name: 'data',
    tenant: 'shop',
    spec: { ...SIZE, nodes: [from], ...volume },
  })
  await cluster.submit('MigrateVolume', { volume: 'shop/data', nodes: [to], ...request })
}

function createOnTarget(tenant: string, spec: object = {}): Promise<object> {
  return cluster.submit('CreateVolume', {
    name: 'more',
    tenant,
    spec: { ...SIZE, nodes: [to], ...spec },
  })
}

it("a storage migration reserves its target pool for the volume's isolated tenant", async () => {
  await beginMigration({ isolationLevel: 'ISOLATION_LEVEL_STORAGE' }, {})

  await expect(createOnTarget('bank')).rejects.toMatchObject({ reason: 'not-placeable' })
  await createOnTarget('shop')
})

it("a storage migration applies the volume's anti-affinity to the target node", async () => {
  const rules = { groups: [{ name: 'pair', relation: 'RULE_RELATION_APART' }] }
  await beginMigration({}, { rules })

  await expect(createOnTarget('shop', { rules })).rejects.toMatchObject({ reason: 'not-placeable' })
})

it('a storage migration uses the quota of the target class until it is cancelled', async () => {
  const gold = { storageClass: 'gold' }
  await cluster.call('CreateStorageClass', { name: 'gold', spec: { replicas: 1 } })
  await beginMigration({ quota: { classStorageBytes: { gold: SIZE.sizeBytes } } }, {}, gold)
  await expect(createOnTarget('shop', gold)).rejects.toMatchObject({ reason: 'over-quota' })

  await cluster.submit('CancelOperation', { name: cluster.state.runningOperations()[0]!.meta.name })
  await createOnTarget('shop', gold)
})
