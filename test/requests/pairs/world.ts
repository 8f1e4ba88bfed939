/** The cluster that every run starts from: two tenant trees with quotas, isolation and rules. */
import type { HardwareSection, PhysicalDisk } from '@keelson/shared/model'
import { SECRETS } from '../backup-cluster.ts'
import { startCluster, type TestCluster } from '../cluster.ts'
import { vm } from '../examples.ts'

/** The size of every volume. */
export const VOLUME_BYTES = 2 ** 26

/** The objects that a request is about, by their qualified names. */
export interface Subject {
  readonly tenant: string
  readonly vm: string
  readonly volume: string
}

/** `shop-web` uses its parent's quota. `bank` has dedicated nodes and pools. */
export const TENANTS = ['shop-web', 'bank'] as const

/** For each tenant: a replicated boot disk, a data disk, a local disk and a detached volume. */
export const SUBJECTS: readonly Subject[] = TENANTS.flatMap((tenant) =>
  [
    ['web', 'web-root'],
    ['web', 'web-data'],
    ['db', 'db-root'],
    ['db', 'files'],
  ].map(([vm, volume]) => ({ tenant, vm: `${tenant}/${vm}`, volume: `${tenant}/${volume}` })),
)

/** No two VMs of a tenant with these rules may share a node. */
export const VM_RULES = { groups: [{ name: 'vms', relation: 'RULE_RELATION_APART' }] }

/** The same for volumes, which also avoid one node. */
export const VOLUME_RULES = {
  groups: [{ name: 'volumes', relation: 'RULE_RELATION_APART' }],
  excludedNodes: ['n0'],
}

/** The pools of the class `standard`, named after their disks. The class `gold` has `p0`. */
const LVM_POOLS = ['sdb', 'sdc'] as const

/** In no pool. */
export const SPARE_DISK = 'sdd'

/** Leaves room for a few operations, but not for all of them. */
const QUOTA = {
  cpuMillis: 3_000,
  memoryBytes: 2 ** 29,
  storageBytes: 8 * VOLUME_BYTES,
  classStorageBytes: { gold: 2 * VOLUME_BYTES },
  snapshotBytes: 8 * VOLUME_BYTES,
  virtualMachines: 5,
  volumes: 9,
  snapshots: 8,
}

const CAPABILITIES = ['backupBrowse', 'transfer', 'volumeCopy', 'volumeExport', 'volumeImport']

/** Every VM runs, and every volume has a backup and a scheduled snapshot. */
export async function startWorld(seed: number): Promise<TestCluster> {
  const cluster = await startCluster({
    seed,
    nodeCount: 6,
    checked: false,
    capabilities: CAPABILITIES,
  })

  const { call, wait } = cluster

  for (const agent of cluster.agents) await agent.reportInventory(diskInventory(agent.node))
  await createSharedResources(cluster)

  // Each tenant gets new pools, so that the first cannot leave none for the second.
  for (const [index, tenant] of TENANTS.entries()) {
    const name = LVM_POOLS[index]
    for (const { node } of cluster.agents) {
      const spec = { node, kind: 'STORAGE_POOL_KIND_LVM_THIN', path: `vg-${name}/thin` }
      await call('CreateStoragePool', { name, spec })
    }

    await createWorkloads(cluster, tenant)
  }

  const spec = { action: 'SCHEDULE_ACTION_SNAPSHOT', cron: '0 12 * * *', keepLast: 2 }
  await call('CreateSchedule', { name: 'daily', spec })
  await call('RunSchedule', { name: 'daily' })
  await wait(15)
  return cluster
}

async function createSharedResources({ call }: TestCluster): Promise<void> {
  const poolKinds = ['STORAGE_POOL_KIND_LVM_THIN']
  await call('CreateStorageClass', { name: 'standard', spec: { replicas: 2, poolKinds } })
  await call('CreateStorageClass', { name: 'gold', spec: { replicas: 2, pool: 'p0' } })

  const image = { url: 'https://images.invalid/os.raw', sha256: 'a'.repeat(64), private: false }
  await call('CreateImage', { name: 'os', spec: image })
  await call('CreateBackupTarget', { name: 'nas', spec: { location: '/mnt/backups' } })
  await call('SetBackupTargetSecrets', { name: 'nas', ...SECRETS })

  await call('UpdateNode', { name: 'n5', setLabels: { reserved: 'true' } })
  await call('CreateTenant', { name: 'shop', spec: { quota: QUOTA, nodeSelector: '!reserved' } })
  await call('CreateTenant', { name: 'shop-web', spec: { parent: 'shop', quota: {} } })

  const isolationLevel = 'ISOLATION_LEVEL_STORAGE'
  await call('CreateTenant', { name: 'bank', spec: { quota: QUOTA, isolationLevel } })
}

async function createWorkloads({ call, wait }: TestCluster, tenant: string): Promise<void> {
  const replicated = { sizeBytes: VOLUME_BYTES, storageClass: 'standard' }
  const local = { ...replicated, replicas: 1, rules: VOLUME_RULES }
  const disk = (name: string, spec: object): object => ({ name, newVolume: { spec } })
  const vms = {
    db: [disk('root', local)],
    web: [disk('root', replicated), disk('data', replicated)],
  }

  for (const [name, disks] of Object.entries(vms)) {
    await call('CreateVirtualMachine', { ...vm(name, { disks, rules: VM_RULES }), tenant })
    await wait(2)
    await call('CreateBackup', { name, virtualMachine: name }, tenant)
  }

  const spec = { ...replicated, rules: { ...VOLUME_RULES, nodeSelector: '!retiring' } }
  await call('CreateVolume', { name: 'files', tenant, spec })
  await call('CreateSnapshot', { name: 'manual', volume: 'files' }, tenant)
  await wait(2)
  await call('CreateBackup', { name: 'files', volume: 'files' }, tenant)
  await wait(5)
}

function diskInventory(node: string): HardwareSection {
  const disks = [...LVM_POOLS, SPARE_DISK].map(
    (name): PhysicalDisk => ({
      uid: `${node}-${name}`,
      identity: 'SERIAL',
      kernelName: name,
      model: 'Disk',
      serial: `${node}-${name}`,
      sizeBytes: 2 ** 40,
      paths: [],
      links: [],
      partitions: [],
      ...(name === SPARE_DISK
        ? { usage: 'FOREIGN', signature: 'ext4', holders: [] }
        : { usage: 'LVM_PV', signature: '', holders: [{ kind: 'LVM', name: `vg-${name}` }] }),
    }),
  )

  return {
    name: 'disks',
    meta: { name: 'disks', sha256: node, status: 'OK', gaps: [], collectMs: 1, collectedAt: 0 },
    facts: { disks },
  }
}
