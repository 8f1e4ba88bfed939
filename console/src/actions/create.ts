/**
 * The forms that create volumes and tenants. A dry run shows the placement, or why there is none,
 * as the user types.
 */
import { type PlacementReport, qualifiedName, type TenantResources } from '@keelson/shared/model'
import { createTenant, createVolume } from '@keelson/shared/web'
import { nameField, TENANT_FIELD, useImageOptions } from '../forms/index.ts'
import type { Action, Managed } from './action.ts'
import { applyFormToQuota, quotaFields } from './quota.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import { STORAGE_FIELDS, volumeSpecOf } from './vm-fields.ts'

/** Tenants get no placement report, and existing resources are not placed again. */
const placed = (name: string, report: PlacementReport | undefined) =>
  `${name}: ${report?.summary ?? 'can be placed'}`

/** The placeholder subject of a create action. */
export const NEW_RESOURCE: Managed = { meta: { name: '' } }

/** A new volume. */
export const CREATE_VOLUME: Action<Managed> = {
  title: 'New volume',
  done: 'created',
  method: 'CreateVolume',
  note: RemainingQuota,
  makes: ({ name = '', tenant }) => `volume/${qualifiedName(tenant, name)}`,
  fieldsOf: () => [
    nameField('volume'),
    TENANT_FIELD,
    { name: 'size', label: 'Size', kind: 'size', required: true, initial: '10GiB' },
    {
      name: 'image',
      label: 'Image',
      kind: 'choice',
      placeholder: 'None',
      useOptions: useImageOptions,
    },
    ...STORAGE_FIELDS,
  ],
  async run(_, values, { send }) {
    const { image, name = '', size, tenant } = values
    const spec = { ...volumeSpecOf(values, size), ...(image && { image }) }
    const { placementReport } = await send(createVolume, {
      name,
      spec,
      tenant: tenant ?? '',
    })

    return placed(name, placementReport)
  },
}

const UNBOUNDED: TenantResources = { classStorageBytes: {}, devices: {}, extended: {} }

/** A new tenant. */
export const CREATE_TENANT: Action<Managed> = {
  title: 'New tenant',
  done: 'created',
  method: 'CreateTenant',
  makes: ({ name }) => `tenant/${name}`,
  fieldsOf: () => [
    { ...nameField('tenant'), hint: 'A hyphen makes a child: shop-web needs the parent shop.' },
    {
      ...TENANT_FIELD,
      name: 'parent',
      label: 'Parent',
      errorPattern: /^(spec\.parent|tenant \S+ does not exist)/,
      hint: "The parent's users have access to everything that this tenant owns.",
    },
    ...quotaFields(UNBOUNDED),
  ],
  async run(_, { name = '', parent = '', ...values }, { send }) {
    const spec = { parent, quota: applyFormToQuota(UNBOUNDED, values) }
    const { tenant } = await send(createTenant, { name, spec })
    return `${name}: below ${tenant?.spec.parent}`
  },
}
