/** Gathers a VM's current state and passes it to the planner. */

import type { Logger } from '@keelson/shared/logging'
import type { ItemReport, VmBinding } from '@keelson/shared/node-items'
import type { ItemPlan } from '../reconcile/index.ts'
import { diskCopyStatusOf, planDiskCopy, readCopyPercent } from './disk-copy/index.ts'
import { type DiskFault, describeDiskFault } from './disks.ts'
import type { Freezer } from './fs-freeze.ts'
import {
  type DomainNodeSettings,
  type DomainPowerState,
  queryGuestFeatures,
} from './libvirt/index.ts'
import { type IncomingMigrations, planMigration } from './migration/index.ts'
import type { PerformOptions } from './perform.ts'
import { planCrash, planThaw, planVm, resolveDeviceLayout } from './plan.ts'
import type { VmAction, VmPlan, VmPlanInput } from './plan-context.ts'
import { planWatchdog } from './plan-fencing.ts'
import type { RunCandidate, RunPermissions } from './run-permission.ts'
import type { SelfFencing } from './self-fencing.ts'
import { type DesiredVm, type ValidVm, volumesOf } from './spec.ts'
import { buildVmReport, plainReport, removalReport } from './status.ts'

/** The driver's in-memory state of a VM. */
export interface TrackedVm extends RunCandidate {
  desired: DesiredVm
  /** As of the last scan; undefined if libvirt has no such domain. */
  power?: DomainPowerState | undefined
  /** When the VM last migrated to this node, in epoch milliseconds. */
  arrivedAt?: number | undefined
  /** The last disk error that has paused the guest, and when the agent resumed it. */
  diskFault?: DiskFault & { readonly at: number }
  /** libvirt has a domain with this uid that the agent did not define. */
  isForeign?: boolean
  /** As of the last inspection. */
  binding?: VmBinding | undefined
  /** The guest's CPU features, cached for the run that began at `startedAt`. */
  cpu?: { readonly startedAt: number; readonly features: readonly string[] }
}

/** The domain settings that are the same for all VMs of a node. */
export type SharedDomainSettings = Omit<DomainNodeSettings, 'kernelBridges'>

export interface InspectOptions extends PerformOptions {
  readonly arrivals: IncomingMigrations
  readonly freezer: Freezer
  readonly permissions: RunPermissions
  readonly selfFencing: SelfFencing
  readonly log: Pick<Logger, 'warn'>
}

/** A planned action, with the planner input that it is based on. */
export interface VmStep {
  readonly type: VmAction['type']
  readonly action: VmAction
  readonly situation: VmPlanInput
}

/** Maximum interval between inspections; libvirt events report changes in between. */
const IDLE_POLL_MS = 600_000
/** The interval for a pending VM, or a VM with a guest agent: new addresses cause no event. */
const ACTIVE_POLL_MS = 120_000
/** How often the progress of a disk copy is read. */
const DISK_COPY_POLL_MS = 1_000
/** The interval while data is missing, such as the addresses of a guest that has just booted. */
const RETRY_POLL_MS = 5_000
/** The guest agent is not queried for this long after a live migration, so the guest catches up. */
const SETTLE_MS = 1_000
/** A resumed guest notices a lasting disk error only at its next write. */
const DISK_FAULT_SHOWN_MS = 15_000
/** Steps during which the VM keeps its last reported status. */
const UNREPORTED_STEPS: ReadonlySet<VmAction['type']> = new Set([
  'AbortDiskCopy',
  'CompleteDiskCopy',
  'EndDiskCopy',
  'RevertDiskCopy',
  'StartDiskCopy',
  'Define',
  'Depart',
  'Forget',
  'NoteEnd',
  'NoteStart',
  'Plug',
  'Resize',
  'Throttle',
  'AddMemory',
  'AddProcessors',
  'PlugCard',
  'Unplug',
  'UnplugCard',
  'SaveFirmware',
  'Thaw',
  'Unpause',
])

/**
 * Reads a VM's current state and runs the planners on it. Returns the next step to perform or, if
 * there is none, the VM's status report and the time of its next inspection.
 */
export async function inspectVm(
  vm: TrackedVm,
  domainSettings: SharedDomainSettings,
  options: InspectOptions,
  signal: AbortSignal,
): Promise<ItemPlan<'machine', VmStep>> {
  const { desired, item, power } = vm

  // An invalid spec is only reported; the VM is left as it is.
  if (desired.refusal !== undefined) {
    const state = power && power.is !== 'Off' ? 'Running' : 'Failed'
    return { report: plainReport('Failed', state, desired.refusal) }
  }

  const input = await gatherPlanInput(item.desired.uid, desired, domainSettings, options, signal)
  const { record, now, observed, uid } = input
  rememberObservations(vm, input)

  await options.system
    .linkDisplay(input)
    .catch((err) => options.log.warn({ err, uid }, 'cannot link the VNC socket'))

  const plan = withRecentDiskFault(runPlanners(input), vm, now)
  if (plan.diskFault) vm.diskFault = { ...plan.diskFault, at: now }

  // A step is due. Its report has no guest IP addresses, hence the empty map.
  if (plan.step) {
    const step: VmStep = { type: plan.step.type, action: plan.step, situation: input }
    if (UNREPORTED_STEPS.has(step.type)) return { step }
    return { step, report: buildVmReport(plan, desired.spec, record.startedAt, new Map()) }
  }

  if (plan.phase === 'Absent') {
    return { report: removalReport(desired.removalId), nextAt: now + IDLE_POLL_MS }
  }

  const diskCopy = diskCopyStatusOf(input)
  if (diskCopy) {
    // During a storage migration the guest may be paused, and its device layout may name either
    // volume. So the report repeats the last IP addresses, and leaves the layout out.
    const percent = diskCopy.percent ?? (await readCopyPercent(input, options.libvirt, signal))
    const { status, ...report } = buildVmReport(plan, desired.spec, record.startedAt, new Map())
    const lastAddresses = item.report?.status.addresses
    return {
      report: {
        ...report,
        status: { ...status, addresses: lastAddresses, diskCopy: { ...diskCopy, percent } },
      },
      nextAt: now + DISK_COPY_POLL_MS,
    }
  }

  const hasGuestAgent = plan.state === 'Running' && observed?.hasAgent === true
  // A guest that is frozen for a snapshot does not answer, so it keeps its last report.
  const isFrozenForSnapshot = hasGuestAgent && record.isFrozen && input.isHeld
  if (isFrozenForSnapshot) return { nextAt: now + ACTIVE_POLL_MS }

  // Right after an incoming live migration, do not ask the guest agent for IP addresses. That would
  // delay the report that the migration is complete.
  const hasJustMigrated = hasJustArrived(vm, input)
  const addresses =
    hasGuestAgent && !hasJustMigrated ? await options.libvirt.addresses(uid, signal) : new Map()

  const lacksAddresses = hasGuestAgent && addresses.size === 0
  const waitMs = inspectionIntervalMs(plan, input, {
    hasGuestAgent,
    hasJustMigrated,
    lacksAddresses,
  })

  const report = withHardware(buildVmReport(plan, desired.spec, record.startedAt, addresses), input)

  const relayReason = input.outgoing?.relayReason
  const cpuFeatures = await readCpuFeatures(vm, input, options, signal)
  return {
    report: { ...report, status: { ...report.status, cpuFeatures, relayReason } },
    nextAt: Math.min(plan.nextAt ?? Number.POSITIVE_INFINITY, now + waitMs),
  }
}

/** Copies the results of an inspection that are needed later to the VM's in-memory state. */
function rememberObservations(vm: TrackedVm, { record, observed }: VmPlanInput): void {
  vm.isForeign = observed !== undefined && observed.metadata === undefined
  vm.arrivedAt = record.arrival?.takenAt ?? vm.arrivedAt
  vm.binding = observed?.binding
}

/** Runs a VM's planners in order of precedence, and returns the first plan that any produces. */
function runPlanners(input: VmPlanInput): VmPlan {
  return (
    planWatchdog(input) ??
    planCrash(input) ??
    planThaw(input) ??
    planDiskCopy(input) ??
    planMigration(input) ??
    planVm(input)
  )
}

/** Keeps a guest on a full pool from being Ready between two of its failing writes. */
function withRecentDiskFault(plan: VmPlan, { diskFault }: TrackedVm, now: number): VmPlan {
  if (!diskFault || plan.phase !== 'Ready' || plan.state !== 'Running') return plan
  if (Math.abs(now - diskFault.at) >= DISK_FAULT_SHOWN_MS) return plan

  const message = describeDiskFault(diskFault, /* isResumed */ true)
  const nextAt = Math.min(
    plan.nextAt ?? Number.POSITIVE_INFINITY,
    diskFault.at + DISK_FAULT_SHOWN_MS,
  )

  return { ...plan, phase: 'Pending', message, nextAt }
}

/** Whether the VM's live migration to this node ended moments ago, or is yet to be reported. */
function hasJustArrived({ arrivedAt, item }: TrackedVm, { record, now }: VmPlanInput): boolean {
  const isArrivalUnreported = record.arrival !== undefined && item.report?.phase !== 'Ready'

  // The absolute value keeps a clock that was set back from making an old arrival look recent.
  return isArrivalUnreported || Math.abs(now - (arrivedAt ?? 0)) < SETTLE_MS
}

/** The time until a VM's next inspection, which is short while any information is missing. */
function inspectionIntervalMs(
  plan: VmPlan,
  input: VmPlanInput,
  guest: { hasGuestAgent: boolean; hasJustMigrated: boolean; lacksAddresses: boolean },
): number {
  // "Libvirt" also stands for a pause with an unknown reason. A KVM crash looks like that for as
  // long as QEMU is too busy to give the real reason.
  const { observed } = input
  const isPauseUnexplained =
    plan.state === 'Running' && observed?.power.is === 'Paused' && observed.power.by === 'Libvirt'

  const lacksInformation = isPauseUnexplained || lacksDiskSizes(input) || guest.lacksAddresses

  // After a live migration, the guest agent is not queried until `SETTLE_MS` has passed.
  if (lacksInformation) return guest.hasJustMigrated ? SETTLE_MS : RETRY_POLL_MS
  return guest.hasGuestAgent || plan.phase === 'Pending' ? ACTIVE_POLL_MS : IDLE_POLL_MS
}

/**
 * Returns a running guest's CPU features, which are cached in `vm.cpu` until its next start.
 * Returns undefined if the VM is not running, has a live migration `order`, or the query fails.
 */
async function readCpuFeatures(
  vm: TrackedVm,
  { record: { startedAt }, order, observed, uid }: VmPlanInput,
  { libvirt, log }: InspectOptions,
  signal: AbortSignal,
): Promise<readonly string[] | undefined> {
  if (order || startedAt === undefined || observed?.power.is !== 'Running') return undefined
  if (vm.cpu?.startedAt === startedAt) return vm.cpu.features

  try {
    vm.cpu = { startedAt, features: await queryGuestFeatures(libvirt, uid, signal) }
    return vm.cpu.features
  } catch (err) {
    log.warn({ err, uid }, "cannot read the guest's CPU features")
    return undefined
  }
}

/**
 * Adds a managed VM's device addresses (`layout`) and its host CPUs, NUMA nodes and PCI devices
 * (`binding`) to its status report.
 */
function withHardware(report: ItemReport<'machine'>, input: VmPlanInput): ItemReport<'machine'> {
  const { observed, wanted } = input
  if (!wanted || !observed?.metadata) return report

  const layout = resolveDeviceLayout(wanted, input)
  return { ...report, status: { ...report.status, layout, binding: observed.binding } }
}

/** Whether QEMU was too busy to report a disk's size, so a volume may have grown unnoticed. */
function lacksDiskSizes({ observed }: VmPlanInput): boolean {
  if (observed?.power.is !== 'Running') return false

  // A disk without a device path, such as the cloud-init seed, has no volume.
  return observed.disks.some(({ device, sizeBytes }) => device !== '' && sizeBytes === undefined)
}

/**
 * Collects the planners' input for one VM: its libvirt domain, its stored record, its volumes, and
 * the state of live migration, snapshots and self-fencing.
 */
async function gatherPlanInput(
  uid: string,
  { isDeleted, maxStopSeconds, order, spec: wanted }: ValidVm,
  domainSettings: SharedDomainSettings,
  options: InspectOptions,
  signal: AbortSignal,
): Promise<VmPlanInput> {
  const {
    arrivals: incomingMigrations,
    clock,
    departures: outgoingMigrations,
    firmware,
    libvirt,
    records,
    system,
  } = options

  const [observed, record, bootId, volumes, kernelBridges, firmwareStamp] = await Promise.all([
    libvirt.inspect(uid, signal),
    records.read(uid),
    system.bootId(),
    system.volumeSizes(wanted ? volumesOf(wanted) : []),
    system.kernelBridges(wanted?.interfaces ?? []),
    wanted?.firmwareVolume && firmware.stampOf(uid),
  ])

  // The ID is empty unless this node is told to migrate the VM away ("Leaves").
  const requestedMigrationId = order?.role === 'Leaves' ? order.id : ''
  const outgoing = outgoingMigrations.stateOf(uid, requestedMigrationId)
  const isIncoming = incomingMigrations.isIncoming(uid)
  const now = clock.now()

  return {
    uid,
    wanted,
    isDeleted,
    maxStopSeconds,
    order,
    outgoing,
    isIncoming,
    permission: options.permissions.of(uid),
    isHeld: options.freezer.holds(uid),
    isFenced: options.selfFencing.isFenced(uid),
    copyServer: system.copyServers?.stateOf(uid),
    firmwareStamp,
    observed,
    record,
    bootId,
    volumes,
    now,
    host: { ...domainSettings, kernelBridges },
  }
}
