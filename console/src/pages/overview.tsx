/** The overview page: risks, findings, running work, remaining capacity and failure tolerance. */

import { Events, lazy, Section } from '../components/index.ts'
import { useEvents, useStatus } from '../data/index.ts'
import { routeHref } from '../route.ts'
import {
  FailureToleranceSummary,
  RackMap,
  RemainingCapacity,
  ReplicationHealth,
  StatusSummary,
  UrgentFindings,
} from './overview/index.ts'

const FirstSteps = lazy<object>(async () => (await import('./vm/index.ts')).FirstSteps)

const Differences = lazy<object>(async () => (await import('./differences.tsx')).Differences)

/** The findings of a cluster or node on hold. */
const HOLDS: ReadonlySet<string> = new Set(['NodeAhead', 'RestoreAwaitsNode', 'RestoreUnfinished'])

export function Overview() {
  const { counts, findings = [] } = useStatus().value ?? {}
  return (
    <div class="page">
      <StatusSummary />
      {findings.some(({ reason = '' }) => HOLDS.has(reason)) && <Differences />}
      {counts && !counts.vms && !counts.volumes && <FirstSteps />}
      <div class="grid overview-a">
        <UrgentFindings />
        <RackMap />
      </div>
      {counts?.nodes !== 0 && (
        <div class="grid overview-b">
          <ReplicationHealth />
          <RemainingCapacity />
          <FailureToleranceSummary />
        </div>
      )}
      <div class="grid overview-c">
        <Section title="Recent changes" aside={<a href={routeHref('events')}>All events</a>}>
          <Events of={useEvents(14)} />
        </Section>
      </div>
    </div>
  )
}
