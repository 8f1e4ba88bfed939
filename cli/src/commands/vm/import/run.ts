/**
 * Imports an OVA: reads it, uploads its disks and creates the VM. All that can be refused early is
 * checked before the first upload.
 */
import { open } from 'node:fs/promises'
import { resolve } from 'node:path'
import {
  type CloudInit,
  CreateVirtualMachineResponse,
  ListOperationsRequest,
  OperationKind,
  OperationServiceService,
  type VirtualMachine,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { formatSize, localName, nameInUse, qualifiedName, scopeOf } from '@keelson/shared/model'
import { usageError } from '../../../errors/index.ts'
import { requireResponseField, rowView } from '../../../resource/index.ts'
import type { Session } from '../../../verb/index.ts'
import { cloudInitOf } from '../../cloud-init/index.ts'
import { verifiedSha256 } from '../../image/upload.ts'
import { waitForOperation } from '../../operation/index.ts'
import { placementView } from '../../volume/index.ts'
import { vmKind } from '../kind.ts'
import { readVm } from '../read.ts'
import { UNBOOTABLE_HINT } from './boot-check.ts'
import { type Ova, readOva } from './ova.ts'
import { checkOvaBoot } from './ova-boot.ts'
import { type DiskSource, diskName, type ImportFlags, importedSpec, wholeMib } from './spec.ts'
import {
  hasStagedImage,
  type ImportTarget,
  planImage,
  removeImages,
  type StagedImage,
  stageImage,
} from './staging.ts'

const { createVirtualMachine } = VirtualMachineServiceService

interface Import {
  readonly session: Session
  readonly vm: ImportTarget
  readonly ova: Ova
  readonly flags: ImportFlags
  readonly cloudInit: CloudInit | undefined
}

/** A CD image can be compressed, and has no declared capacity. This fits a dual-layer DVD. */
const MAX_CD_BYTES = 2 ** 33

/** By the position of the disk; undefined for an empty disk. */
type DiskImages = readonly (StagedImage | undefined)[]

/** Imports the OVA and prints the VM. */
export async function runImport(session: Session, name: string, flags: ImportFlags): Promise<void> {
  await using file = await open(resolve(session.terminal.directory, flags.from)).catch(
    ({ code }) => {
      throw usageError(
        `--from ${flags.from} cannot be read (${code})`,
        'for a server, use ssh://root@HOST',
      )
    },
  )
  const stats = await file.stat()
  if (!stats.isFile()) throw usageError(`--from ${flags.from} is not a regular file`)

  const ova = await readOva({ name: flags.from, file, startBytes: 0, sizeBytes: stats.size }, flags)
  await verifiedSha256(session, ova.descriptor, ova.descriptor.checksums)

  const cloudInit = await cloudInitOf(session.terminal.directory, flags)
  const vm: ImportTarget = { name, tenant: flags.tenant ?? scopeOf(name) }
  const job: Import = { session, ova, flags, cloudInit, vm }
  describe(job)
  requireBootable(job)

  const empty = ova.disks.map(({ capacityBytes }) => ({ sizeBytes: capacityBytes }))
  if (flags.dryRun) {
    const response = await createVm(job, empty, true)
    const json = CreateVirtualMachineResponse.toJSON(response)
    const { placementReport: report, virtualMachine } = response
    return session.print(placementView(`vm/${name}`, { json, report, created: virtualMachine }))
  }

  const conflict = await createVm(job, empty, true).then(
    () => undefined,
    (error: unknown) => (isCode(error, 'ALREADY_EXISTS') ? error : Promise.reject(error)),
  )

  const images = await planImages(job)
  try {
    const created = conflict
      ? await findResumed(job, images, conflict)
      : await createFromImages(job, images)

    await waitForDisks(session, created)
  } finally {
    await removeImages(
      session,
      images.filter((image) => image !== undefined),
    )
  }

  const virtualMachine = await getVm(job)
  const json = CreateVirtualMachineResponse.toJSON(
    CreateVirtualMachineResponse.fromPartial({ virtualMachine }),
  )

  await session.print(rowView(vmKind, virtualMachine, json))
}

function describe({ flags, ova, session: { progress } }: Import): void {
  const disks = ova.disks.map(({ capacityBytes }) => formatSize(capacityBytes)).join(', ')
  progress.note(
    `${flags.from}: vCPUs ${ova.vcpus}, memory ${formatSize(ova.memoryBytes)}, firmware ${ova.firmware}, disks ${disks || 'none'}`,
  )

  if (ova.disks.length > 1) {
    const order = ova.disks.map(({ address }, index) => `${diskName(ova, index)} (${address})`)
    progress.note(`boot order: ${order.join(', ')}; change it with --boot-disk`)
  }

  if (ova.options.length > 1 && flags.deploymentOption === undefined) {
    const [chosen, ...others] = ova.options
    progress.note(`using "${chosen}"; --deployment-option also takes ${others.join(', ')}`)
  }

  for (const network of ova.networks.slice(flags.network.length)) {
    progress.warn(`the interface on "${network}" is left out; add a --network for it`)
  }

  for (const omission of ova.omissions) progress.warn(omission)

  if (ova.hasTpm) {
    progress.warn('the VM gets an empty TPM; encrypted disks need their recovery keys')
  }
}

function requireBootable({ flags, ova, session: { progress } }: Import): void {
  const { bootRisks, cannotBoot } = checkOvaBoot(ova, flags)
  if (cannotBoot.length > 0 && !flags.allowUnbootable) {
    throw new KeelsonError('FAILED_PRECONDITION', `the VM in ${flags.from} cannot boot`, {
      details: [...cannotBoot, UNBOOTABLE_HINT],
    })
  }

  for (const line of bootRisks) progress.warn(`may not boot: ${line}`)
  for (const line of cannotBoot) progress.warn(`cannot boot: ${line}`)
}

async function createVm(
  { cloudInit, flags, ova, session, vm }: Import,
  sources: readonly DiskSource[],
  dryRun: boolean,
): Promise<CreateVirtualMachineResponse> {
  const spec = importedSpec(ova, flags, sources, cloudInit)
  const client = await session.client()
  return client.call(createVirtualMachine, {
    ...vm,
    spec,
    labels: { ...flags.label },
    dryRun,
    // An imported guest is already configured, and may still have its old addresses.
    noDefaultNetwork: true,
    noDefaultCloudInit: true,
    noSavedKeys: true,
  })
}

function getVm({ session, vm }: Import): Promise<VirtualMachine> {
  return readVm(session, qualifiedName(vm.tenant, vm.name))
}

async function planImages({ flags, ova, session, vm }: Import): Promise<DiskImages> {
  const images: (StagedImage | undefined)[] = []
  for (const { capacityBytes, content, isCd } of ova.disks) {
    const declaredBytes = Math.max(capacityBytes, isCd ? MAX_CD_BYTES : 0)
    const limitBytes = Number(flags.maxDiskSize ?? wholeMib(declaredBytes))
    images.push(content && (await planImage(session, vm, content, limitBytes)))
  }

  return images
}

async function createFromImages(job: Import, images: DiskImages): Promise<VirtualMachine> {
  const { ova, session, vm } = job
  const sources: DiskSource[] = []
  for (const [index, { capacityBytes }] of ova.disks.entries()) {
    const image = images[index]
    const imageBytes = image ? await stageImage(session, vm, image) : 0
    sources.push({ sizeBytes: Math.max(capacityBytes, imageBytes), image: image?.name })
  }

  const { migrationWarning, virtualMachine } = await createVm(job, sources, false)
  if (migrationWarning) session.progress.warn(migrationWarning)
  return requireResponseField(virtualMachine, `VM "${vm.name}"`)
}

/** The VM of an interrupted run of this command. Raises for any other VM of that name. */
async function findResumed(
  job: Import,
  images: DiskImages,
  conflict: unknown,
): Promise<VirtualMachine> {
  const existing = await getVm(job).catch(() => Promise.reject(conflict))
  const staged = images.filter((image) => image !== undefined)
  if (!(await hasStagedImage(job.session, staged))) {
    const ageMs = job.session.terminal.clock.now() - Number(existing.meta?.createdAt)
    throw nameInUse('VM', job.vm.name, ageMs)
  }

  const sources = images.map((image, index): DiskSource => {
    const source = existing.spec?.disks[index]?.source
    const spec = source?.$case === 'newVolume' ? source.value.spec : undefined
    if (!spec || localName(spec.image ?? '') !== localName(image?.name ?? '')) throw conflict
    return { sizeBytes: Number(spec.sizeBytes), image: image?.name }
  })

  // Refuses flags that differ from the first run.
  await createVm(job, sources, true)
  return existing
}

async function waitForDisks(session: Session, { meta, status }: VirtualMachine): Promise<void> {
  const client = await session.client()
  for (const { volume } of status?.disks ?? []) {
    const subject = `volume/${meta?.tenant ?? ''}/${localName(volume)}`
    const request = ListOperationsRequest.fromPartial({ subject })
    const { operations } = await client.call(OperationServiceService.listOperations, request)
    const copy = operations.find(({ kind }) => kind === OperationKind.OPERATION_KIND_VOLUME_CLONE)
    // An older operation belongs to an earlier volume of this name.
    if (copy?.meta && Number(copy.meta.createdAt) >= Number(meta?.createdAt)) {
      await waitForOperation(session, copy.meta.name)
    }
  }
}
