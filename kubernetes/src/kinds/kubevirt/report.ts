/** Converts a VM's KubeVirt status to an engine report for the coordinator. */
import { type EngineReport, VirtualMachinePhase as Phase } from '@keelson/shared/api'
import { sameData } from '@keelson/shared/model'
import type { KubeVirtCondition, KubeVirtVm, KubeVirtVmi } from './objects.ts'

/** Name of the engine in reports. */
export const ENGINE = 'KubeVirt'

/** Instance phases in which the VM is not running yet. */
const BEFORE_RUNNING = ['Pending', 'Scheduling', 'Scheduled', 'WaitingForSync', undefined, '']
/** Statuses of a VM without an instance that do not resolve on their own. */
const BROKEN = ['CrashLoopBackOff']

/**
 * The report about a VM from its two objects. Undefined while KubeVirt itself does not know: its
 * last word stays.
 */
export function engineReport(
  vm: KubeVirtVm | undefined,
  instance: KubeVirtVmi | undefined,
  hostOf: (node: string) => string,
): EngineReport | undefined {
  const phase = phaseOf(vm, instance)
  if (phase === undefined) return undefined

  const { interfaces = [], nodeName, phaseTransitionTimestamps = [] } = instance?.status ?? {}
  const running = phaseTransitionTimestamps.find((one) => one.phase === 'Running')
  const startedAt = running?.phaseTransitionTimestamp
  return {
    name: ENGINE,
    phase,
    node: nodeName ? hostOf(nodeName) : '',
    message:
      pauseOf(instance) ||
      problemMessage([...(instance?.status?.conditions ?? []), ...(vm?.status?.conditions ?? [])]),
    startedAt: startedAt ? new Date(startedAt) : undefined,
    addresses: interfaces.flatMap(({ ipAddress, ipAddresses = [], name }) => {
      const all = ipAddresses.length > 0 ? [...ipAddresses] : ipAddress ? [ipAddress] : []
      // The guest agent also lists link-local addresses.
      const usable = all.filter((address) => !address.startsWith('fe80:'))
      return name && usable.length > 0 ? [{ interface: name, ipAddresses: usable }] : []
    }),
  }
}

function phaseOf(vm: KubeVirtVm | undefined, instance: KubeVirtVmi | undefined): Phase | undefined {
  const { printableStatus = '' } = vm?.status ?? {}
  if (!instance) {
    if (BROKEN.includes(printableStatus)) return Phase.VIRTUAL_MACHINE_PHASE_FAILED

    const isOff = vm?.spec.runStrategy === 'Halted' || printableStatus === 'Stopped'
    return isOff ? Phase.VIRTUAL_MACHINE_PHASE_STOPPED : Phase.VIRTUAL_MACHINE_PHASE_STARTING
  }

  const { migrationState, phase } = instance.status ?? {}
  if (phase === 'Succeeded') return Phase.VIRTUAL_MACHINE_PHASE_STOPPED
  if (phase === 'Failed') return Phase.VIRTUAL_MACHINE_PHASE_FAILED
  if (instance.metadata.deletionTimestamp) return Phase.VIRTUAL_MACHINE_PHASE_STOPPING
  if (BEFORE_RUNNING.includes(phase)) return Phase.VIRTUAL_MACHINE_PHASE_STARTING
  if (phase !== 'Running') return undefined

  const isMoving = migrationState?.startTimestamp && !migrationState.completed
  return isMoving && !migrationState.failed
    ? Phase.VIRTUAL_MACHINE_PHASE_MIGRATING
    : Phase.VIRTUAL_MACHINE_PHASE_RUNNING
}

/** Conditions that block a VM while they do not hold. */
const NEEDED = ['PodScheduled', 'Synchronized', 'DataVolumesReady']

function problemMessage(conditions: readonly KubeVirtCondition[]): string {
  const problem = conditions.find(
    ({ message, status, type }) =>
      message &&
      (type === 'Failure' ? status === 'True' : NEEDED.includes(type) && status === 'False'),
  )
  // KubeVirt 1.8 can keep this record of a force-deleted pod after its guest has ended.
  if (problem?.message?.includes('ghost record when entry already exists')) {
    return 'virt-handler still knows the previous guest; if this lasts, stop the VM and start it again'
  }

  return problem?.message ?? ''
}

/** A paused instance stays in the phase Running. The coordinator recognizes the first word. */
function pauseOf(instance: KubeVirtVmi | undefined): string {
  const paused = findTrue(instance, 'Paused')
  if (!paused || paused.reason === 'PausedByMigrationMonitor') return ''
  return paused.reason === 'PausedIOError'
    ? "paused by an I/O error: check the VM's volumes and their pools"
    : 'paused outside Keelson: resume it with "virtctl unpause"'
}

/** A remark on changes that KubeVirt cannot apply to the running guest; empty without any. */
export function pendingRestartOf(vm: KubeVirtVm | undefined): string {
  return findTrue(vm, 'RestartRequired') ? 'pending changes take effect at the next start' : ''
}

function findTrue(
  object: KubeVirtVm | KubeVirtVmi | undefined,
  type: string,
): KubeVirtCondition | undefined {
  return object?.status?.conditions?.find((one) => one.type === type && one.status === 'True')
}

/** Whether the coordinator knows all that a report says. */
export function isReportRecorded(report: EngineReport, known: EngineReport | undefined): boolean {
  return sameData({ ...report }, { ...known })
}
