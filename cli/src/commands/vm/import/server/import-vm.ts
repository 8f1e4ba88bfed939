/** Imports one VM from a server: plans it, creates it, copies its disks and verifies them. */
import { createHash } from 'node:crypto'
import {
  DiskBus,
  type ImportVirtualMachineRequest,
  type ImportVirtualMachineResponse,
  ListOperationsRequest,
  OperationKind,
  OperationPhase,
  OperationServiceService,
  RunPolicy,
  UpdateVirtualMachineRequest,
  type VirtualMachine,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { FIRMWARE_SLOT_BYTES } from '@keelson/shared/firmware-state'
import { localName, nameInUse, qualifiedName } from '@keelson/shared/model'
import { waitForOperation } from '../../../operation/index.ts'
import { UNBOOTABLE_HINT } from '../boot-check.ts'
import { type CopiedDisk, copyDisk, type DiskCopy, matchesSource } from './copy.ts'
import { type ImportContext, type ImportPlan, planImport } from './plan.ts'
import type { ImportReport } from './report.ts'
import { bufferReader } from './segments.ts'
import type { SourceVm } from './source.ts'
import { openUpload } from './upload.ts'

const { getVirtualMachine, importVirtualMachine, updateVirtualMachine } =
  VirtualMachineServiceService

/** Tells the VM of an earlier run from a namesake. */
const SOURCE_LABEL = 'import-source'

/** Fills in the report as it goes, so that the report of a failure has what was known by then. */
export async function importVm(context: ImportContext, report: ImportReport): Promise<void> {
  const { flags, server, session, tenant } = context
  const { name, source } = report
  const client = await session.client()
  session.progress.show(`${name}: inspecting the source`)

  const vm = await server.describe(source.id)
  const origin = originOf(context, source.id, vm)
  const existing = await findVm(context, name)
  if (existing && !(await isResumable(context, existing, origin))) {
    report.virtualMachine = existing
    report.result = 'already imported'

    const ageMs = session.terminal.clock.now() - Number(existing.meta?.createdAt)
    throw nameInUse('VM', name, ageMs, 'to import the source as it is now, delete the VM first')
  }

  await using cleanup = new AsyncDisposableStack()
  const plan = await planImport(context, source.id, vm, cleanup)
  // An import that has begun keeps its UUID, also if an earlier release gave it none.
  if (existing) plan.spec.smbiosUuid = existing.spec?.smbiosUuid

  report.spec = plan.spec
  report.boot = { cannotBoot: plan.cannotBoot, bootRisks: plan.bootRisks }
  report.notKept.push(...plan.omissions)

  const labels = { ...flags.label, [SOURCE_LABEL]: origin }
  const request = { name, tenant, labels, spec: plan.spec, dryRun: flags.dryRun }

  const problems = [...plan.problems]
  if (plan.cannotBoot.length > 0 && !flags.allowUnbootable) {
    problems.push(...plan.cannotBoot, UNBOOTABLE_HINT)
  }

  // This also shows a lack of capacity, so that it is known before the source is shut down.
  if (problems.length > 0) {
    problems.push(...(await clusterProblems(context, request)))
  }

  if (problems.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot import "${source.name}"`, {
      details: problems,
    })
  }

  const started = await client.call(importVirtualMachine, request).catch((error) => {
    throw existing ? withAdvice(error, 'repeat its first command', context, name) : error
  })

  const disks = started.virtualMachine?.spec?.disks ?? []
  if (plan.firmware.length > 0 && !disks.some(({ bus }) => bus === DiskBus.DISK_BUS_FIRMWARE)) {
    report.notKept.push('the UEFI variables and TPM state, which need the libvirt engine')
  }

  if (vm.startsAtBoot) {
    session.progress.warn(`"${source.name}" starts when the source boots; turn that off there`)
  }

  if (flags.dryRun) {
    report.virtualMachine = started.virtualMachine
    report.result = existing ? 'would be resumed' : 'would be imported'
    return
  }

  await transfer(context, report, plan, started).catch((error) => {
    throw withAdvice(error, 'repeat the command', context, name)
  })
  await waitForOperation(session, started.operation)
  report.result = 'imported'

  if (flags.start) {
    const start = { name: qualifiedName(tenant, name), runPolicy: RunPolicy.RUN_POLICY_ALWAYS }
    await client.call(updateVirtualMachine, UpdateVirtualMachineRequest.fromPartial(start))
  }

  report.virtualMachine = await findVm(context, name)
}

/** Tries the request in a dry run. */
async function clusterProblems(
  { session }: ImportContext,
  request: ImportVirtualMachineRequest,
): Promise<string[]> {
  const client = await session.client()
  try {
    await client.call(importVirtualMachine, { ...request, dryRun: true })
    return []
  } catch (error) {
    return [KeelsonError.from(error).message]
  }
}

/** A VMID is unique only on its server. */
function originOf({ flags }: ImportContext, id: string, { uuid }: SourceVm): string {
  const hash = createHash('sha256').update(`${id} ${uuid || new URL(flags.from).hostname}`)
  return hash.digest('hex').slice(0, 16)
}

async function findVm(
  { session, tenant }: ImportContext,
  name: string,
): Promise<VirtualMachine | undefined> {
  const client = await session.client()
  try {
    const found = await client.call(getVirtualMachine, { name: `${tenant}/${localName(name)}` })
    return found.virtualMachine
  } catch (error) {
    if (isCode(error, 'NOT_FOUND')) return undefined
    throw error
  }
}

/** False if the VM's import has succeeded. Raises if it has failed, or was from another source. */
async function isResumable(
  { session, tenant }: ImportContext,
  { meta }: VirtualMachine,
  origin: string,
): Promise<boolean> {
  const { createdAt, deletionRequestedAt, labels, name } = meta!
  if (deletionRequestedAt) {
    throw new KeelsonError('FAILED_PRECONDITION', `VM "${name}" is still being deleted`)
  }

  if (labels[SOURCE_LABEL] !== origin) {
    throw new KeelsonError('ALREADY_EXISTS', `VM "${name}" exists, and is not from this source`, {
      details: ['choose another name, and select the source VM with --source'],
    })
  }

  const client = await session.client()
  const request = ListOperationsRequest.fromPartial({ subject: `vm/${tenant}/${localName(name)}` })
  const { operations } = await client.call(OperationServiceService.listOperations, request)
  const operation = operations.find(
    (one) =>
      one.kind === OperationKind.OPERATION_KIND_VIRTUAL_MACHINE_IMPORT &&
      Number(one.meta?.createdAt) >= Number(createdAt),
  )
  if (!operation || operation.phase === OperationPhase.OPERATION_PHASE_SUCCEEDED) return false
  if (operation.phase === OperationPhase.OPERATION_PHASE_RUNNING) return true
  throw new KeelsonError('ABORTED', `the import of VM "${name}" has failed: ${operation.message}`)
}

async function transfer(
  { server, session, tenant }: ImportContext,
  report: ImportReport,
  plan: ImportPlan,
  started: ImportVirtualMachineResponse,
): Promise<void> {
  const name = qualifiedName(tenant, report.name)
  const upload = await openUpload(session, { name, session: started.session })
  const copies = new Map<DiskCopy, CopiedDisk>()
  for (const stored of started.disks) {
    // The coordinator adds only the firmware's disk.
    const reader =
      plan.readers.get(stored.disk) ?? bufferReader(plan.firmware, 2 * FIRMWARE_SLOT_BYTES)

    const copy: DiskCopy = { session, upload, reader, label: `${report.name} ${stored.disk}` }
    const copied = await copyDisk(copy, stored)
    copies.set(copy, copied)
    report.sentBytes += copied.sentBytes
  }

  // After all copies, so that the disks are known to be from one point in time.
  for (const [copy, { progress }] of copies) {
    if (!(await matchesSource(copy, progress))) {
      throw new KeelsonError('ABORTED', `disk ${progress.disk} has changed on the source`, {
        details: ['keep the source VM shut down during the import'],
      })
    }
  }

  const notStopped = await server.whyNotStopped(report.source.id)
  if (notStopped) throw new KeelsonError('ABORTED', `the source VM was started: ${notStopped}`)

  await upload.complete([...copies.values()].map(({ progress }) => progress))
}

function withAdvice(error: unknown, action: string, context: ImportContext, name: string): unknown {
  if (context.session.terminal.signal.aborted) return error

  const { cause, code, details, message } = KeelsonError.from(error)
  const vm = qualifiedName(context.tenant, name)
  const advice = `to resume the import, ${action}; to give up: keelson vm delete ${vm}`
  return new KeelsonError(code, message, { cause, details: [...details, advice] })
}
