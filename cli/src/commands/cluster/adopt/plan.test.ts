import { expect, it } from 'vitest'
import { type KubeObject, planAdoption } from './plan.ts'

const release = (name: string, values: object, labels = {}): KubeObject => ({
  metadata: { name, namespace: 'tenant-root', labels },
  spec: { values },
})

const claim = (name: string, volumeName: string): KubeObject => ({
  metadata: { name, namespace: 'tenant-root' },
  spec: { volumeName, resources: { requests: { storage: '5Gi' } } },
})

const volume = (name: string, driver: string): KubeObject => ({
  metadata: { name },
  spec: { csi: { driver } },
})

it('the adoption plan for a Cozystack cluster adopts its tenants, and reports the migration that each VM and disk needs', () => {
  const labels = {
    'apps.cozystack.io/application.kind': 'Postgres',
    'apps.cozystack.io/application.name': 'db',
  }

  const verdicts = planAdoption({
    releases: [
      release('postgres-db', {}, labels),
      release('vm-instance-web', {}),
      release('vm-disk-old', {}),
      release('vm-disk-new', {}),
      release('tenant-shop', { host: '', resourceQuotas: { cpu: '4', storage: '1Ti' } }),
      release('cilium', {}),
    ],
    claims: [claim('vm-disk-old', 'pv-1'), claim('vm-disk-new', 'pv-2')],
    volumes: [volume('pv-1', 'linstor.csi.linbit.com'), volume('pv-2', 'csi.keelson.io')],
  })

  expect(
    verdicts.map(({ kind, message, name, outcome }) => [kind, name, outcome, message]),
  ).toEqual([
    ['Tenant', 'shop', 'taken over', 'with its quota: cpu 4, storage 1Ti'],
    ['VMDisk', 'new', 'stays', '5Gi, already a Keelson volume'],
    ['VMDisk', 'old', 'copy', '5Gi, on linstor.csi.linbit.com: its data has to be copied'],
    [
      'VMInstance',
      'web',
      'stays',
      'keeps running; it can be recreated once its disks are migrated',
    ],
    ['Postgres', 'db', 'stays', 'Flux keeps managing its release'],
  ])
  expect(verdicts[0]?.object).toEqual({
    apiVersion: 'apps.cozystack.io/v1alpha1',
    kind: 'Tenant',
    metadata: { name: 'shop', namespace: 'tenant-root' },
    spec: { host: '', resourceQuotas: { cpu: '4', storage: '1Ti' } },
  })
})
