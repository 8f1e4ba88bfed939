/** Adds an empty disk to a VM in two calls, because an update cannot create volumes. */
import { localName, qualifiedName, type VirtualMachine } from '@keelson/shared/model'
import {
  ApiCallError,
  CODE,
  callApi,
  createVolume,
  getVolume,
  updateVirtualMachine,
} from '@keelson/shared/web'
import type { Values } from '../forms/index.ts'
import type { Action } from './action.ts'
import { sameSpec } from './preconditions.ts'
import { RemainingQuota } from './remaining-quota.tsx'
import { ATTACH_VOLUME, attachRequest, deviceNameField } from './vm-edit.ts'
import { STORAGE_FIELDS, volumeSpecOf } from './vm-fields.ts'

/** Outweighs free space: without DRBD 9, a VM can use only volumes with a replica on its node. */
const LOCALITY = { relation: 'Together', strength: 'Preferred', weight: 100 }

function plan({ meta, status }: VirtualMachine, values: Values) {
  const { name: disk = '', size, tenant = '' } = values
  const name = `${localName(meta.name)}-${disk}`
  const affinities = [
    { ...LOCALITY, target: 'VirtualMachine', names: [meta.name] },
    ...status.disks
      .slice(0, 1)
      .map(({ volume }) => ({ ...LOCALITY, target: 'Volume', names: [volume] })),
  ]

  return {
    create: { name, tenant, spec: { ...volumeSpecOf(values, size), rules: { affinities } } },
    attach: { name: disk, volume: qualifiedName(tenant, name), mode: '' },
  }
}

/** CreateVolume is idempotent, and would return a detached disk with its old data. */
async function refuseExisting(name: string): Promise<void> {
  try {
    await callApi(getVolume, { name })
  } catch (error) {
    if (error instanceof ApiCallError && error.code === CODE.notFound) return
    throw error
  }

  throw new Error(`volume ${name} already exists; attach it, or choose another name`)
}

/** Creates a volume near the VM and attaches it. */
export const ADD_DISK: Action<VirtualMachine> = {
  ...ATTACH_VOLUME,
  title: 'Add disk',
  note: RemainingQuota,
  fieldsOf: ([vm]) => [
    { ...deviceNameField('disk', vm?.spec.disks), errorPattern: /already exists/ },
    { name: 'size', label: 'Size', kind: 'size', required: true, initial: '10GiB' },
    ...STORAGE_FIELDS,
  ],
  async run(vm, values, context) {
    const { attach, create } = plan(vm, values)
    await refuseExisting(attach.volume)

    // A VM that has changed would refuse the disk only after its volume was created.
    const unchanged = { name: vm.meta.name, runPolicy: vm.spec.runPolicy, ...sameSpec(vm.meta) }
    await callApi(updateVirtualMachine, { ...unchanged, dryRun: true })
    await context.send(createVolume, create)

    try {
      await context.sendUnchecked(updateVirtualMachine, await attachRequest(vm, attach))
    } catch (cause) {
      throw new Error(
        `volume ${create.name} was created, but not attached: ${(cause as Error).message}`,
        { cause },
      )
    }

    return `${vm.meta.name} gets the new volume ${create.name}, which is kept if the VM is deleted`
  },
}
