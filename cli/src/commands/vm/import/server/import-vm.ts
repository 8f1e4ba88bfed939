/** Imports one VM from a server: plans it, creates it, copies its disks and verifies them. */
import { createHash } from 'node:crypto'
import {
  DiskBus,
  type ImportVirtualMachineRequest,
  ListOperationsRequest,
  OperationKind,
  OperationPhase,
  OperationServiceService,
  RunPolicy,
  UpdateVirtualMachineRequest,
  type VirtualMachine,
  VirtualMachineServiceService,
  type VirtualMachineSpec,
} from '@keelson/shared/api'
import { isCode, KeelsonError } from '@keelson/shared/errors'
import { IMPORT_SOURCE_LABEL, localName, nameInUse, qualifiedName } from '@keelson/shared/model'
import { sleep } from '@keelson/shared/runtime'
import { waitForOperation } from '../../../operation/index.ts'
import { UNBOOTABLE_HINT } from '../boot-check.ts'
import { estimateImport } from './estimate.ts'
import { type ImportContext, planImport } from './plan.ts'
import type { ImportReport } from './report.ts'
import type { SourceVm } from './source.ts'
import { transfer } from './transfer.ts'

const { getVirtualMachine, importVirtualMachine, updateVirtualMachine } =
  VirtualMachineServiceService

type Pass = 'DryRun' | 'Warm' | 'Final'

const SHUTDOWN_POLL_MS = 2_000

/** Fills in the report as it goes, so that the report of a failure has what was known by then. */
export async function importVm(context: ImportContext, report: ImportReport): Promise<void> {
  const { flags, server, session, tenant } = context
  const { name, source } = report
  session.progress.show(`${name}: inspecting the source`)

  const vm = await server.describe(source.id)
  if (vm.startsAtBoot) {
    session.progress.warn(`"${source.name}" starts when the source boots; turn that off there`)
  }

  // Before a wait, so that every problem is known while the source still runs.
  if (flags.dryRun || flags.waitForShutdown) await runPass(context, report, vm, 'DryRun')
  if (flags.dryRun) return

  if (flags.warm) await runPass(context, report, vm, 'Warm')
  if (flags.warm && !flags.waitForShutdown) return

  const stopped = flags.waitForShutdown ? await afterShutdown(context, report, vm) : vm
  await runPass(context, report, stopped, 'Final')

  if (flags.start) {
    const client = await session.client()
    const start = { name: qualifiedName(tenant, name), runPolicy: RunPolicy.RUN_POLICY_ALWAYS }
    await client.call(updateVirtualMachine, UpdateVirtualMachineRequest.fromPartial(start))
  }

  report.virtualMachine = await findVm(context, name)
}

/** Waits for the source to stop, and returns it as it is then. */
async function afterShutdown(
  { server, session }: ImportContext,
  { name, source }: ImportReport,
  running: SourceVm,
): Promise<SourceVm> {
  const { clock, signal } = session.terminal
  session.progress.note(`${name}: ready for the cutover; shut "${source.name}" down on the source`)
  while (await server.whyNotStopped(source.id)) await sleep(clock, SHUTDOWN_POLL_MS, signal)

  // vSphere knows a guest's addresses only while it runs.
  const vm = await server.describe(source.id)
  const interfaces = vm.interfaces.map((one) => {
    const before = running.interfaces.find(({ macAddress }) => macAddress === one.macAddress)
    return before && one.ipAddresses.length === 0
      ? { ...one, ipAddresses: before.ipAddresses }
      : one
  })

  return { ...vm, interfaces }
}

/** Plans the VM and, except in a dry run, creates it or takes it over, and copies its disks. */
async function runPass(
  context: ImportContext,
  report: ImportReport,
  vm: SourceVm,
  pass: Pass,
): Promise<void> {
  const { flags, server, session, tenant } = context
  const { name, source } = report
  const client = await session.client()

  const origin = originOf(context, source.id, vm)
  const existing = await findVm(context, name)
  if (existing && !(await isResumable(context, existing, origin))) {
    report.virtualMachine = existing
    report.result = 'already imported'

    const ageMs = session.terminal.clock.now() - Number(existing.meta?.createdAt)
    throw nameInUse('VM', name, ageMs, 'to import the source as it is now, delete the VM first')
  }

  await using cleanup = new AsyncDisposableStack()
  const notStopped = await server.whyNotStopped(source.id)
  const isWarm = pass !== 'Final' || notStopped !== undefined
  const plan = await planImport(context, source.id, vm, { cleanup, isWarm })
  if (existing?.spec) keepFromFirstRun(plan.spec, existing.spec)

  report.result = 'not imported'
  report.spec = plan.spec
  report.boot = { cannotBoot: plan.cannotBoot, bootRisks: plan.bootRisks }
  report.notKept = [...plan.omissions]
  if (flags.dryRun) report.estimate = await estimateImport(plan, flags)

  const labels = { ...flags.label, [IMPORT_SOURCE_LABEL]: origin }
  report.labels = labels

  const request = { name, tenant, labels, spec: plan.spec, dryRun: pass === 'DryRun' }

  // An estate is planned while it runs.
  const mayRun =
    pass === 'Warm' || (pass === 'DryRun' && (flags.all || flags.warm || flags.waitForShutdown))

  const problems = [mayRun ? [] : (notStopped ?? []), plan.problems].flat()
  if (plan.cannotBoot.length > 0 && !flags.allowUnbootable) {
    problems.push(...plan.cannotBoot, UNBOOTABLE_HINT)
  }

  // This also shows a lack of capacity, so that it is known before the source is shut down.
  if (problems.length > 0) {
    throw new KeelsonError('FAILED_PRECONDITION', `cannot import "${source.name}"`, {
      details: [...problems, ...(await clusterProblems(context, request))],
    })
  }

  const started = await client.call(importVirtualMachine, request).catch((error) => {
    throw existing ? withAdvice(error, 'repeat its first command', context, name) : error
  })

  const disks = started.virtualMachine?.spec?.disks ?? []
  if (plan.firmware.length > 0 && !disks.some(({ bus }) => bus === DiskBus.DISK_BUS_FIRMWARE)) {
    report.notKept.push('the UEFI variables and TPM state, which need the libvirt engine')
  }

  report.virtualMachine = started.virtualMachine

  if (pass === 'DryRun') {
    report.result = existing ? 'would be resumed' : 'would be imported'
    return
  }

  await transfer(context, report, { plan, started, isWarm }).catch((error) => {
    throw withAdvice(error, 'repeat the command', context, name)
  })

  if (pass === 'Final') await waitForOperation(session, started.operation)

  report.result = pass === 'Final' ? 'imported' : 'waiting for the cutover'
}

/** What an earlier release, or a source that was still running, has told the first run. */
function keepFromFirstRun(spec: VirtualMachineSpec, first: VirtualMachineSpec): void {
  spec.smbiosUuid = first.smbiosUuid
  spec.description = first.description

  for (const one of spec.interfaces) {
    const before = first.interfaces.find(({ name }) => name === one.name)
    if (before && one.ipAddresses.length === 0) one.ipAddresses = before.ipAddresses
  }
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

  if (labels[IMPORT_SOURCE_LABEL] !== origin) {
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

function withAdvice(error: unknown, action: string, context: ImportContext, name: string): unknown {
  if (context.session.terminal.signal.aborted) return error

  const { cause, code, details, message } = KeelsonError.from(error)
  const vm = qualifiedName(context.tenant, name)
  const advice = `to resume the import, ${action}; to give up: keelson vm delete ${vm}`
  return new KeelsonError(code, message, { cause, details: [...details, advice] })
}
