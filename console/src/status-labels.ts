/** Display labels and colours for API states, and links to the subjects of events. */
import type {
  Finding,
  GuaranteeCheck,
  NodePhase,
  NodeSummary,
  Operation,
  OperationPhase,
  VolumePhase,
} from '@keelson/shared/model'
import { humanizeName } from './format.ts'
import { routeHref } from './route.ts'

/** What is well, works on something, should be looked at, is bad, is off, or waits. */
export type Tone = 'ok' | 'work' | 'warn' | 'bad' | 'off' | 'hold'

/** A state's label and tone. */
export type StatusLabel = readonly [tone: Tone, word: string]

/** By the reason of the finding. */
export const PROBLEM_LABELS: Readonly<Record<string, StatusLabel>> = {
  HostOffline: ['bad', 'Offline'],
  HostUnsound: ['bad', 'Failing part'],
  SystemDiskFull: ['bad', 'System disk full'],
  SystemDiskLow: ['warn', 'System disk low'],
  PoolUnsound: ['bad', 'Disk failing'],
  PoolFull: ['bad', 'Pool full'],
  PoolOvercommitted: ['warn', 'Pool overcommitted'],
  PoolTooSmall: ['warn', 'Pool too small'],
  VolumeSectorsMixed: ['warn', 'Mixed sector sizes'],
  PoolLocked: ['bad', 'Pool locked'],
  ForeignVolumes: ['warn', 'Foreign volumes'],
  PoolKeyUnsaved: ['warn', 'Save pool key'],
  HostDeviates: ['warn', 'Deviates'],
  BmcUnusable: ['warn', 'Check fencing'],
  PartSuspect: ['warn', 'Check a part'],
  LinkDown: ['warn', 'Link lost'],
  LinkUnsteady: ['warn', 'Link flapping'],
  OneSwitch: ['warn', 'Single switch'],
}

const PHASES: Readonly<Record<NodePhase, StatusLabel>> = {
  Online: ['ok', 'Online'],
  Offline: ['bad', 'Offline'],
  Pending: ['hold', 'Not seen yet'],
}

/** A node's most severe condition. */
export function nodeState({
  inMaintenance,
  phase,
  schedulable,
  trouble,
}: NodeSummary): StatusLabel {
  const found = PROBLEM_LABELS[trouble]
  if (found) return found
  if (phase === 'Online' && inMaintenance) return ['hold', 'Maintenance']
  if (phase === 'Online' && !schedulable) return ['hold', 'Cordoned']
  return PHASES[phase]
}

/** A volume; one that is copied somewhere else moves. */
export const VOLUME_PHASES: Readonly<Record<VolumePhase, StatusLabel>> = {
  Pending: ['work', 'Being created'],
  Ready: ['ok', 'Ready'],
  Degraded: ['warn', 'Degraded'],
  Failed: ['bad', 'Unavailable'],
  Deleting: ['work', 'Being deleted'],
}

/** How far an operation is. */
export const OPERATION_PHASES: Readonly<Record<OperationPhase, StatusLabel>> = {
  Running: ['work', 'Running'],
  Succeeded: ['ok', 'Done'],
  Failed: ['bad', 'Failed'],
  Cancelled: ['off', 'Cancelled'],
}

/** "Volume resize data". */
export function taskTitle({ kind, subject }: Operation): string {
  const title = kind === 'VirtualMachineMove' ? 'VM migration' : humanizeName(kind)
  return `${title.replace('Virtual machine', 'VM')} ${subject.slice(subject.indexOf('/') + 1)}`
}

/** How urgently a finding needs attention. */
export const urgencyTone = ({ urgency }: Pick<Finding, 'urgency'>): Tone =>
  urgency === 'Now' ? 'bad' : 'warn'

/** Page names by kind of subject, filled in from the pages' own declarations. */
export const SUBJECT_PAGES = new Map<string, string>()

/** Where a subject of an event, an operation or a finding is shown. */
export function subjectHref(subject: string): string | undefined {
  const [kind = '', name = '', ...rest] = subject.split('/')
  // "app/tenant-shop/Postgres/db"
  if (kind === 'app') return routeHref('apps', [name, ...rest].join('/'))

  const page = SUBJECT_PAGES.get(kind)

  // "pool/n1/local" is shown with its node; "vm/shop/web" has its own page.
  const id = page === 'hosts' ? name : [name, ...rest].join('/')
  return page && id ? routeHref(page, id) : undefined
}

/** The number of resources that a loss would stop. Large clusters have no forecast. */
export function stopCount(check: GuaranteeCheck): number {
  const { breakCount, forecast, unreplicatedCount = 0 } = check
  if (!forecast) return breakCount + unreplicatedCount

  const stops = forecast.gaps.filter(({ reason }) => reason !== 'NoFencing')
  return stops.reduce((sum, { count }) => sum + count, breakCount)
}

/** The worst outcome of these losses. Large clusters are checked only for capacity. */
export function lossState(checks: readonly GuaranteeCheck[]): StatusLabel {
  const stops = Math.max(0, ...checks.map(stopCount))
  if (stops > 0) return ['bad', `stops ${stops}`]

  if (checks.some(({ forecast }) => forecast?.outcome === 'Manual')) {
    return ['warn', 'needs manual fencing']
  }

  return ['ok', checks[0]?.manualFailoverCount === undefined ? 'enough capacity' : 'VMs fail over']
}
