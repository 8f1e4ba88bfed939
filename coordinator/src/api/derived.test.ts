import { expect, it } from 'vitest'
import { type AnyResource, KINDS } from '../kinds/index.ts'
import type { ClusterState, StateView } from '../state/index.ts'
import { startCluster } from './tenancy/fixture.ts'

const RESOURCES = KINDS.flatMap(({ resource }: { resource?: AnyResource }) =>
  resource?.derived ? [{ ...resource, derived: resource.derived }] : [],
)

/** A record without some of its fields. */
function without(record: object, paths: readonly string[]): object {
  const copy = structuredClone(record)
  for (const path of paths) {
    const names = path.split('.')
    const last = names.pop()!
    let groups: readonly Readonly<Record<string, unknown>>[] = [copy as never]

    // Of a list, each item is meant.
    for (const name of names) {
      groups = groups.flatMap((group) => (group[name] ?? []) as typeof groups)
    }

    for (const group of groups) Reflect.deleteProperty(group, last)
  }

  return copy
}

it('API responses return all fields except computed ones exactly as stored, because list filters read the stored values', async () => {
  const { ask, report, state } = await startCluster()
  const disks = [{ name: 'd', newVolume: { spec: { sizeBytes: String(2 ** 30), replicas: 1 } } }]
  const compute = { vcpus: 1, memoryBytes: String(2 ** 30) }
  await ask('CreateVirtualMachine', { name: 'web', spec: { compute, disks } })
  await ask('CreateNetwork', { name: 'lan', spec: {} })
  await ask('CreateRouter', { name: 'edge', spec: {} })

  const publicKey = `ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI${'A'.repeat(43)}`
  await ask('CreateSshKey', { name: 'laptop', spec: { publicKey } })
  await ask('CreateSecurityGroup', { name: 'all', spec: {} })

  const restoreTest = { action: 'SCHEDULE_ACTION_RESTORE_TEST', cron: '@daily' }
  await ask('CreateSchedule', { name: 'proof', spec: restoreTest })

  const subnets = [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }]
  await ask('CreateNetwork', { name: 'back', spec: { subnets } })
  await ask('CreateRouter', { name: 'inner', spec: { networks: ['back'] } })

  const external = {
    kind: 'NETWORK_KIND_FLAT',
    physicalNetwork: 'public',
    subnets: [{ cidr: '192.0.2.0/24', gateway: '192.0.2.1' }],
  }

  await ask('CreateNetwork', { name: 'out', spec: external })
  await ask('CreateFloatingIp', { name: 'www', spec: { network: 'out', virtualMachine: 'web' } })

  const ports = [{ protocol: 'TRAFFIC_PROTOCOL_TCP', port: 80 }]
  await ask('CreateLoadBalancer', {
    name: 'front',
    spec: { router: 'inner', network: 'back', ports },
  })
  await report()
  await ask('CreateSnapshot', { name: 'monday', volume: 'web-d' })

  // As a scan imports it: the administrator owns it, and its source names the former tenant.
  const value = {
    meta: { name: 'found', uid: 'found', labels: {} },
    spec: { target: 'nas', volume: 'shop/db', virtualMachine: '', full: true },
    status: { phase: 'Ready', disks: [] },
    source: { tenant: 'shop', tenantUid: 'former' },
  }

  const writable = state as ClusterState
  writable.apply([{ kind: 'dataBackup', id: 'found', value: value as never }], state.revision + 1)
  expect(RESOURCES.map(({ message }) => message)).toContain('VirtualMachine')

  const sight = { state: state as StateView, presence: () => undefined }
  for (const { derived, kind, present } of RESOURCES) {
    const records = [...state.table(kind as 'virtualMachine').values()]
    expect(records.length, kind).toBeGreaterThan(0)

    for (const record of records) {
      expect(without(present!(record, sight), derived)).toEqual(without(record, derived))
    }
  }
})
