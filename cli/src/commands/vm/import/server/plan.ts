/** Inspects a source VM's disks and firmware, and decides what the new VM will be. */
import type { CloudInit, Network, VirtualMachineSpec } from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import type { Session } from '../../../../verb/index.ts'
import type { BootCheck } from '../boot-check.ts'
import type { ImportFlags } from '../spec.ts'
import { checkBoot } from './boot.ts'
import { importFirmware } from './firmware.ts'
import { chooseDisks, hardwareOmissions, serverVmSpec } from './hardware.ts'
import { mapInterfaces } from './interfaces.ts'
import type { DiskReader } from './segments.ts'
import type { OpenOptions, SourceDisk, SourceServer, SourceVm } from './source.ts'

/** What all VMs of one command share. */
export interface ImportContext {
  readonly session: Session
  readonly flags: ImportFlags
  readonly server: SourceServer
  /** The owner of the new VMs; empty for the administrator. */
  readonly tenant: string
  /** Those that the tenant may use, its own first. */
  readonly networks: readonly Network[]
  readonly cloudInit: CloudInit | undefined
}

/** The new VM and its data. */
export interface ImportPlan extends BootCheck {
  readonly spec: VirtualMachineSpec
  /** By the name of the disk. */
  readonly readers: ReadonlyMap<string, DiskReader>
  /** The start of the firmware volume. */
  readonly firmware: Buffer
  readonly omissions: readonly string[]
  readonly problems: readonly string[]
}

/**
 * Collects all problems and not only the first, except that the VM runs. The readers last as long
 * as the options' `cleanup`.
 */
export async function planImport(
  context: ImportContext,
  id: string,
  vm: SourceVm,
  options: OpenOptions,
): Promise<ImportPlan> {
  const { cloudInit, flags, networks, server } = context
  const problems = [...vm.problems]

  async function open({ image, problem }: SourceDisk): Promise<DiskReader> {
    if (problem) throw new KeelsonError('FAILED_PRECONDITION', problem)
    return server.open(id, image, options)
  }

  const readers = new Map<string, DiskReader>()
  const disks: (SourceDisk & { readonly sizeBytes: number })[] = []
  for (const disk of chooseDisks(vm, flags)) {
    try {
      const reader = await open(disk)
      readers.set(disk.name, reader)
      disks.push({ ...disk, sizeBytes: reader.sizeBytes })
    } catch (error) {
      if (!isCode(error, 'FAILED_PRECONDITION')) throw error

      const { details, message } = KeelsonError.from(error)
      const skip = disk.isCd ? '--skip-cds' : `--skip-disk ${disk.name}`
      problems.push([`${disk.name}: ${message}`, ...details, `${skip} leaves it out`].join('; '))
    }
  }

  const firmware = await importFirmware(vm, flags, (image) => server.readFirmware(image, options))
  const mapped = mapInterfaces(vm.interfaces, flags, networks)
  const { interfaces } = mapped
  return {
    spec: serverVmSpec(vm, flags, { firmware: firmware.kind, disks, interfaces, cloudInit }),
    ...checkBoot(vm, flags, firmware),
    readers,
    firmware: firmware.content,
    omissions: [
      vm.omissions,
      firmware.omissions,
      mapped.omissions,
      hardwareOmissions(vm, flags),
    ].flat(),
    problems: [...problems, ...mapped.problems],
  }
}
