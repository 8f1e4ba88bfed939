/**
 * The copy of a VMInstance and its VMDisks in the VM's record. Backups include it, and the objects
 * of a restored VM are created from it.
 */
import { RunPolicy, type VirtualMachine } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { RESTORING } from '@keelson/shared/model'
import type { ControllerContext } from '../context.ts'
import { VM_DISKS, VM_INSTANCES, type VmDisk } from '../vm-disk/index.ts'
import type { VmInstance } from './definition.ts'

/** The API's limit for the field. */
const MAX_BYTES = 128 * 1024

/** The warning of a VMInstance without a manifest. */
export const TOO_LARGE = 'its backups lack the manifest, which exceeds 128 KiB: shorten cloudInit'

/** Stored in backups, so fields can only be added. */
interface Manifest {
  readonly spec: VmInstance['spec']
  /** In the order of the VM's disks. */
  readonly disks: readonly VmDisk['spec'][]
}

/** Undefined if it is too large. */
export function manifestOf(
  { metadata, spec }: VmInstance,
  known: ReadonlyMap<string, VmDisk>,
): string | undefined {
  const disks = (spec.disks ?? []).flatMap(
    ({ name }) => known.get(`${metadata.namespace}/${name}`)?.spec ?? [],
  )

  const json = JSON.stringify({ spec, disks } satisfies Manifest)
  return Buffer.byteLength(json) <= MAX_BYTES ? json : undefined
}

/** Creates the objects of a restored VM once its disks are written. Returns its status message. */
export async function createRestoredObjects(
  { api, cluster }: ControllerContext,
  { meta, status }: VirtualMachine,
): Promise<string> {
  // A failed restore deletes its volumes, and a VMDisk would then get an empty one.
  for (const { volume: name } of status!.disks) {
    const { volume } = await cluster.api.volumes.getVolume({ name })
    if (volume!.status!.conditions.some(({ type }) => type === RESTORING)) {
      return 'its disks are being restored'
    }
  }

  // The end of the restore can start the VM, which the watch may not have delivered yet.
  const { virtualMachine } = await cluster.api.virtualMachines.getVirtualMachine({
    name: meta!.name,
  })

  const { disks, instance } = restoredObjects(virtualMachine!)
  const title = `VMInstance ${instance.metadata.namespace}/${instance.metadata.name}`

  try {
    for (const disk of disks) await api.create(VM_DISKS, disk).catch(ignoreExisting)
    await api.create(VM_INSTANCES, instance).catch(ignoreExisting)
  } catch (error) {
    return `cannot create ${title}: ${KeelsonError.from(error).message}`
  }

  return `waiting for ${title}`
}

/** The saved objects, with the names and the run policy that the restore has chosen. */
function restoredObjects(vm: VirtualMachine): { instance: VmInstance; disks: readonly VmDisk[] } {
  const { manifest, name, namespace } = vm.meta!.kubernetes!
  const saved = JSON.parse(manifest!) as Manifest
  const diskNames = vm.spec!.disks.map((disk) => disk.name)

  const isHalted = vm.spec!.runPolicy === RunPolicy.RUN_POLICY_HALTED
  const spec: VmInstance['spec'] = {
    ...saved.spec,
    ...(isHalted && { runStrategy: 'Halted' }),
    disks: diskNames.map((disk, index) => ({ ...saved.spec.disks?.[index], name: disk })),
  }

  return {
    instance: { metadata: { name, namespace }, spec },
    disks: diskNames.map((disk, index) => ({
      metadata: { name: disk, namespace },
      spec: saved.disks[index]!,
    })),
  }
}

function ignoreExisting(error: unknown): void {
  if (!isCode(error, 'ALREADY_EXISTS')) throw error
}
