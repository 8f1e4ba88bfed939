/** Decides what a target must be told, and when a burst of changes is over. Pure. */
import {
  type Event,
  type Finding,
  type NotificationTargetSpec,
  topLevelTenant,
} from '@keelson/shared/model'
import type { ClusterChanges, NotificationCursor } from '../../kinds/index.ts'
import { endedAlerts } from './pagerduty.ts'
import { namesAll, recoveryOf, successorOf } from './recoveries.ts'

/** Events that need attention, but may leave no problem in the cluster status. */
const REPORTED_EVENTS: ReadonlySet<string> = new Set([
  'VirtualMachineFailover',
  'VirtualMachineDisplaced',
  'NodeFencing',
  'NodeConfirmedOff',
  'BackupCreateFailed',
  'BackupVerifyFailed',
  'ScheduleFailed',
])

const MAX_EVENTS = 20
/** A burst that does not end is reported after this many grouping intervals. */
const MAX_INTERVALS = 3
/** The cursor moves before its events expire: the cluster keeps twice as many. */
const MAX_EVENT_BACKLOG = 5_000

/** Changes that are not yet queued. */
export interface Burst {
  readonly fingerprint: string
  readonly startedAt: number
  readonly changedAt: number
}

/** The input for one target. */
export interface Observation {
  readonly spec: NotificationTargetSpec
  readonly cursor: NotificationCursor
  readonly findings: readonly Finding[]
  /** All events after the cursor. */
  readonly events: readonly Event[]
  readonly burst: Burst | undefined
  readonly now: number
}

/** Without `changes`, the cursor moves without a message, as when a consequence shrinks. */
export type NotificationPlan =
  | { readonly action: 'wait'; readonly burst: Burst | undefined }
  | {
      readonly action: 'queue'
      readonly cursor: NotificationCursor
      readonly changes: ClusterChanges | undefined
    }

/** The next step for a target. */
export function planNotification(observed: Observation): NotificationPlan {
  const { cursor, now, spec } = observed
  const isWanted = ({ urgency }: Finding): boolean => !spec.urgentOnly || urgency === 'Now'
  const findings = observed.findings.filter(isWanted)

  // A PagerDuty alert would stay open if its problem were merely no longer mentioned.
  const reported = spec.format === 'Pagerduty' ? cursor.findings : cursor.findings.filter(isWanted)
  const events = observed.events.filter(({ reason }) => REPORTED_EVENTS.has(reason))
  const fingerprint = fingerprintOf(findings, events)
  const burst = nextBurst(observed.burst, fingerprint, fingerprintOf(reported, []), now)
  const isDue = burst !== undefined && isOver(burst, spec.groupSeconds * 1_000, now)
  if (!isDue && observed.events.length < MAX_EVENT_BACKLOG) return { action: 'wait', burst }

  const eventSequence = observed.events.at(-1)?.sequence ?? cursor.eventSequence
  return {
    action: 'queue',
    cursor: { findings, eventSequence },
    changes: changesOf(observed, reported, findings, events),
  }
}

/** Leaves out the texts, some of which contain an age or a percentage. */
function fingerprintOf(findings: readonly Finding[], events: readonly Event[]): string {
  const problems = findings.map(({ count, reason, subjects, urgency }) => [
    reason,
    urgency,
    count,
    subjects,
  ])

  return JSON.stringify([problems, events.length])
}

function nextBurst(
  burst: Burst | undefined,
  fingerprint: string,
  reportedFingerprint: string,
  now: number,
): Burst | undefined {
  if (fingerprint === (burst?.fingerprint ?? reportedFingerprint)) return burst
  return { fingerprint, startedAt: burst?.startedAt ?? now, changedAt: now }
}

function isOver({ changedAt, startedAt }: Burst, intervalMs: number, now: number): boolean {
  return now - changedAt >= intervalMs || now - startedAt >= MAX_INTERVALS * intervalMs
}

function changesOf(
  { findings: open, spec }: Observation,
  reported: readonly Finding[],
  findings: readonly Finding[],
  events: readonly Event[],
): ClusterChanges | undefined {
  const opened = findings.filter((finding) => !reported.some((old) => covers(old, finding)))
  const resolved = reported.filter(
    (old) =>
      !successorOf(old, findings) ||
      recoveryOf(old, findings) ||
      (spec.format === 'Pagerduty' && endedAlerts(old, findings).length > 0),
  )
  if (opened.length + resolved.length + events.length === 0) return undefined

  // A target without warnings must not take a problem for ended when it has only become one.
  const calmed = open.filter((one) => !findings.includes(one) && successorOf(one, resolved))
  return {
    opened,
    resolved,
    ongoing: [
      ...findings.filter((finding) => !opened.includes(finding)),
      ...(spec.format === 'Pagerduty' ? [] : calmed),
    ],
    events: eventsToList(events),
    omittedEvents: Math.max(0, events.length - MAX_EVENTS),
  }
}

/** A finding names only its first subjects, so a larger one is compared by count alone. */
function covers(old: Finding, { count, reason, subjects, urgency }: Finding): boolean {
  if (reason !== old.reason || count > old.count) return false
  if (urgency === 'Now' && old.urgency !== 'Now') return false
  return !namesAll(old) || subjects.every((one) => old.subjects.includes(one))
}

/** Takes events from the cluster and each top-level tenant in turn, so that none hides the rest. */
function eventsToList(events: readonly Event[]): Event[] {
  const byOwner = Map.groupBy(events, ({ tenant = '' }) => topLevelTenant(tenant))

  return [...byOwner.values()]
    .flatMap((own) => own.map((event, turn) => ({ event, turn })))
    .sort((a, b) => a.turn - b.turn)
    .slice(0, MAX_EVENTS)
    .map(({ event }) => event)
    .sort((a, b) => a.sequence - b.sequence)
}
