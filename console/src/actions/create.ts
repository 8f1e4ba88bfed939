/** What can be made. While one types, placement says where it would go, or what it lacks. */
import {
  type PlacementReport,
  parseSize,
  qualifiedName,
  type TenantResources,
} from '@keelson/shared/model'
import { ask, createTenant, createVirtualMachine, createVolume } from '@keelson/shared/web'
import type { Action, Field, Managed } from './action.ts'
import { numberOf, quotaFields, quotaWith } from './quota.ts'

/** Tenants are not told where, and what is there already is not placed again. */
const placed = (name: string, report: PlacementReport | undefined) =>
  `${name}: ${report?.summary ?? 'can be placed'}`

/** Stands for what does not exist yet. */
export const NOTHING: Managed = { meta: { name: '' } }

const NAME: Field = { name: 'name', label: 'Name', kind: 'text' }
const COPIES: Field = {
  name: 'copies',
  label: 'Replicas',
  kind: 'text',
  initial: '2',
}
const OF: readonly Field[] = [
  {
    name: 'class',
    label: 'Storage class',
    kind: 'class',
    hint: 'Leave empty for no storage class.',
  },
  { name: 'tenant', label: 'Tenant', kind: 'tenant', hint: 'Leave empty for your own tenant.' },
]

/** A new volume. */
export const CREATE_VOLUME: Action<Managed> = {
  title: 'New volume',
  done: 'made',
  method: 'CreateVolume',
  makes: ({ name = '', tenant }) => `volume/${qualifiedName(tenant, name)}`,
  fieldsOf: () => [
    NAME,
    { name: 'size', label: 'Size', kind: 'size', initial: '10GiB' },
    COPIES,
    ...OF,
  ],
  async run(_, { class: storageClass, copies = '', name = '', size = '', tenant }, dryRun) {
    const spec = { sizeBytes: parseSize(size), replicas: numberOf(copies), storageClass }
    const { placementReport } = await ask(createVolume, {
      name,
      spec,
      tenant: tenant ?? '',
      dryRun,
    })
    return placed(name, placementReport)
  },
}

/** A new machine with one disk. */
export const CREATE_MACHINE: Action<Managed> = {
  title: 'New VM',
  done: 'made',
  method: 'CreateVirtualMachine',
  makes: ({ name = '', tenant }) => `vm/${qualifiedName(tenant, name)}`,
  fieldsOf: () => [
    NAME,
    { name: 'cpus', label: 'Virtual CPUs', kind: 'text', initial: '2' },
    { name: 'memory', label: 'Memory', kind: 'size', initial: '4GiB' },
    { name: 'size', label: 'Disk', kind: 'size', initial: '20GiB' },
    COPIES,
    { name: 'network', label: 'Network', kind: 'text', hint: 'Leave empty for none.' },
    { name: 'volume', label: 'Existing volume', kind: 'text', hint: 'Leave empty for none.' },
    ...OF,
  ],
  async run(_, values, dryRun) {
    const { class: storageClass, copies = '', cpus = '', memory = '' } = values
    const { name = '', network, size = '', tenant, volume } = values
    const disk = { sizeBytes: parseSize(size), replicas: numberOf(copies), storageClass }
    const spec = {
      compute: { vcpus: numberOf(cpus), memoryBytes: parseSize(memory) },
      disks: [
        { name: 'root', newVolume: { spec: disk } },
        ...(volume ? [{ name: 'disk1', volume }] : []),
      ],
      interfaces: network ? [{ name: 'eth0', network }] : [],
    }
    const question = { name, spec, tenant: tenant ?? '', dryRun }
    const { placementReport } = await ask(createVirtualMachine, question)
    return placed(name, placementReport)
  },
}

const UNBOUNDED: TenantResources = { classStorageBytes: {}, devices: {}, extended: {} }

/** A new tenant. */
export const CREATE_TENANT: Action<Managed> = {
  title: 'New tenant',
  done: 'made',
  method: 'CreateTenant',
  makes: ({ name }) => `tenant/${name}`,
  fieldsOf: () => [
    { ...NAME, hint: 'The name sets the parent: shop-web is a child of shop.' },
    ...quotaFields(UNBOUNDED),
  ],
  async run(_, { name = '', ...values }, dryRun) {
    const spec = { quota: quotaWith(UNBOUNDED, values) }
    const { tenant } = await ask(createTenant, { name, spec, dryRun })
    return `${name}: below ${tenant?.spec.parent}`
  },
}
