/** Reports full system disks, wrong clocks and failed timers of the cluster's servers. */
import {
  formatDuration,
  formatSize,
  type Node,
  SYSTEM_DISK_CONDITION,
  SYSTEM_DISK_FULL,
  SYSTEM_DISK_LOW,
} from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import { createCaseFinder } from './cases.ts'
import type { ControlPlaneStatus } from './cluster.ts'
import { type FindingGroup, withCases } from './finding-group.ts'

const MIB = 1024 ** 2
/** The embedded store needs room for the pages of its largest transaction. */
export const STORE_FULL_BYTES = 32 * MIB
/** Notifications are queued in the store, so only a warning in good time reaches anyone. */
const STORE_LOW_BYTES = 1024 * MIB
const CLOCK_TOLERANCE_MS = 2 * 60_000

const diskCases = createCaseFinder<Node>(({ meta, status }) => {
  const condition = status.conditions.find(({ type }) => type === SYSTEM_DISK_CONDITION)
  if (!condition || status.phase !== 'Online') return []

  const { lastTransitionAt: since, message, reason } = condition
  return [[reason, { subject: `node/${meta.name}`, since, message }]]
})

/** Nodes whose system disk is full or nearly so. */
export function systemDiskFindings(state: StateView): readonly FindingGroup[] {
  const cases = diskCases(state.nodes)
  const commands = { command: 'keelson node show {}', commandOfMany: 'keelson node list' }
  return withCases(cases, [
    {
      reason: SYSTEM_DISK_FULL,
      urgency: 'Now',
      one: 'The system disk of {} is full or cannot be written',
      many: 'The system disks of {} nodes are full or cannot be written',
      effect: () =>
        `${cases.get(SYSTEM_DISK_FULL)![0]!.message}; changes to its VMs and volumes wait, and nothing is placed on it or fails over to it`,
      ...commands,
    },
    {
      reason: SYSTEM_DISK_LOW,
      urgency: 'Soon',
      one: 'The system disk of {} is nearly full',
      many: 'The system disks of {} nodes are nearly full',
      ...commands,
    },
  ])
}

/** The disks of the store. etcd does not report its own, so the agents on its servers stand in. */
export function storeDiskFindings(
  state: StateView,
  { members, storeDisk }: ControlPlaneStatus,
): readonly FindingGroup[] {
  const { freeBytes = Number.POSITIVE_INFINITY, path = '' } = storeDisk ?? {}
  const isFull = freeBytes < STORE_FULL_BYTES
  const embedded = (outlook: string) => [
    { subject: 'store/embedded', message: `${path} has ${formatSize(freeBytes)} free; ${outlook}` },
  ]

  const fullNodes = diskCases(state.nodes).get(SYSTEM_DISK_FULL) ?? []
  const command = 'keelson cluster status -o wide'
  return [
    {
      reason: 'StoreDiskFull',
      urgency: 'Now',
      one: "The coordinator's disk is full",
      many: '',
      command,
      cases: isFull ? embedded('changes and failovers are refused when the store must grow') : [],
    },
    {
      reason: 'StoreDiskLow',
      urgency: 'Soon',
      one: "The coordinator's disk is nearly full",
      many: '',
      command,
      cases:
        !isFull && freeBytes < STORE_LOW_BYTES
          ? embedded('once it is full, changes and failovers are refused')
          : [],
    },
    {
      reason: 'StoreMemberDiskFull',
      urgency: 'Now',
      one: 'The server of etcd member {} has a full disk',
      many: 'The servers of {} etcd members have full disks',
      command: 'keelson cluster coordinator list',
      effect: () =>
        'a member stops when it cannot write; without a majority of members, changes and failovers are refused',
      cases: members
        .filter(({ node }) => fullNodes.some(({ subject }) => subject === `node/${node}`))
        .map(({ endpoint }) => ({ subject: `store/${endpoint}` })),
    },
  ]
}

/** Nodes whose clock differs from the leader's. Either of the two may be the wrong one. */
export function clockFinding(
  state: StateView,
  { clockAheadMs, now }: ControlPlaneStatus,
): FindingGroup {
  const cases = state.nodes.sortedIds().flatMap((node) => {
    const aheadMs = clockAheadMs?.(node) ?? 0
    if (Math.abs(aheadMs) <= CLOCK_TOLERANCE_MS) return []

    const by = formatDuration(Math.round(Math.abs(aheadMs) / 60_000) * 60_000)
    const difference = `${node} is ${by} ${aheadMs > 0 ? 'ahead of' : 'behind'} the coordinator`
    const message = `${difference}, whose time is ${new Date(now).toISOString()}; correct the wrong clock`
    return [{ subject: `node/${node}`, message }]
  })

  return {
    reason: 'ClockDiffers',
    urgency: 'Soon',
    one: "The clock of {} differs from the coordinator's",
    many: "The clocks of {} nodes differ from the coordinator's",
    command: 'keelson node hardware show {} --section os',
    commandOfMany: 'keelson node list',
    cases,
  }
}

/** Servers on which an hourly backup or a renewal of certificates has failed. */
export function failedJobFinding(
  state: StateView,
  { failedJobs }: ControlPlaneStatus,
): FindingGroup {
  const cases = state.nodes.sortedIds().flatMap((node) => {
    const units = failedJobs?.(node) ?? []
    if (units.length === 0) return []

    const names = units.join(' ')
    const message = `on ${node}, "systemctl status ${names}" shows the cause, and "systemctl start ${names}" tries again`
    return [{ subject: `node/${node}`, message }]
  })

  return {
    reason: 'ServerJobFailed',
    urgency: 'Soon',
    one: 'A local backup or certificate renewal has failed on {}',
    many: 'Local backups or certificate renewals have failed on {} nodes',
    command: 'keelson cluster status -o wide',
    cases,
  }
}
