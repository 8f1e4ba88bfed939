/**
 * A VM's spec has the storage that its disks were created with, so a storage migration invalidates
 * no manifest. `export` writes the current storage instead, and `apply` accepts either.
 */
import {
  type VirtualMachine,
  type VirtualMachineDisk,
  type Volume,
  VolumeServiceService,
  VolumeSpec,
} from '@keelson/shared/api'
import { localName, sameData } from '@keelson/shared/model'
import { listAll } from '../../noun/index.ts'
import type { Values } from '../../resource/index.ts'
import type { Session } from '../../verb/index.ts'

/** The VMs with the current storage of the volumes that were created with them. */
export async function withCurrentStorage(
  session: Session,
  vms: readonly VirtualMachine[],
): Promise<readonly VirtualMachine[]> {
  if (!vms.some(({ spec }) => spec?.disks.some(({ source }) => source?.$case === 'newVolume'))) {
    return vms
  }

  const { items } = await listAll<Volume>(session, 'Volume', {})
  const specs = new Map(items.map(({ meta, spec }) => [keyOf(meta?.tenant, meta?.name), spec]))

  function currentDisk(disk: VirtualMachineDisk, tenant: string | undefined): VirtualMachineDisk {
    const { source } = disk
    if (source?.$case !== 'newVolume') return disk

    const current = specs.get(keyOf(tenant, source.value.name))
    const spec = source.value.spec && withStorageOf(source.value.spec, current)
    return { ...disk, source: { ...source, value: { ...source.value, spec } } }
  }

  return vms.map((vm) => {
    const disks = vm.spec?.disks.map((disk) => currentDisk(disk, vm.meta?.tenant)) ?? []
    return { ...vm, spec: vm.spec && { ...vm.spec, disks } }
  })
}

/** A disk that names its volume's current storage is no change. Specs are proto3 JSON. */
export async function withStoredStorage(
  session: Session,
  written: Values,
  stored: Values,
): Promise<Values> {
  if (!Array.isArray(written.disks) || !Array.isArray(stored.disks)) return written

  const storedDisks: readonly Values[] = stored.disks
  const disks = written.disks.map(async (disk: Values): Promise<Values> => {
    const wanted = disk.newVolume as Values | undefined
    const original = storedDisks.find(({ name }) => name === disk.name)?.newVolume as
      | Values
      | undefined
    if (!wanted?.spec || !original?.spec) return disk

    const originalSpec = VolumeSpec.fromJSON(original.spec)
    if (describes(wanted.spec as Values, originalSpec)) return disk

    const client = await session.client()
    const { volume } = await client.call(VolumeServiceService.getVolume, {
      name: String(original.name),
    })

    const isCurrent = describes(wanted.spec as Values, withStorageOf(originalSpec, volume?.spec))
    return isCurrent ? { ...disk, newVolume: { ...wanted, spec: original.spec } } : disk
  })

  return { ...written, disks: await Promise.all(disks) }
}

/** Whether every field that a manifest sets has that value in the spec. */
function describes(written: Values, spec: VolumeSpec): boolean {
  const json = VolumeSpec.toJSON(spec) as Values
  return sameData(VolumeSpec.fromJSON({ ...json, ...written }), VolumeSpec.fromJSON(json))
}

function keyOf(tenant = '', name = ''): string {
  return `${tenant}/${localName(name)}`
}

function withStorageOf(original: VolumeSpec, current: VolumeSpec = original): VolumeSpec {
  const { encrypted, nodes, pool, replicas, storageClass } = current
  return { ...original, nodes, pool, replicas, storageClass, ...(encrypted && { encrypted }) }
}
