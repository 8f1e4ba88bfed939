/** The cluster status in one sentence, and the findings that need attention. */

import type { Finding, GuaranteeCheck } from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import { CopyCommand, Glyph, QueryView, Section, Subject } from '../../components/index.ts'
import { useFailureImpact, useStatus } from '../../data/index.ts'
import { countWithNoun, duration } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { urgencyTone } from '../../status-labels.ts'

const SHOWN_FINDINGS = 6

function availability(counts: Readonly<Record<string, number>>): string {
  if (counts.volumes) return 'All volumes are available. '
  return counts.nodes ? 'There are no volumes yet. ' : 'This cluster has no nodes yet. '
}

/** The cluster status in one sentence, with its reason. */
export function StatusSummary() {
  const status = useStatus()
  const racks = useFailureImpact().value?.racks ?? []
  const unsafe = racks.filter(({ holds }) => !holds)
  return (
    <header class="verdict">
      <CopyCommand command="keelson cluster status" />
      <QueryView of={status}>
        {({ counts, findings = [] }) => {
          const gone = counts['volumes.failed'] ?? 0
          const short = counts['volumes.degraded'] ?? 0
          const offline = findings.find(({ reason }) => reason === 'HostOffline')
          return (
            <h1 class="said">
              {gone > 0 ? (
                <>
                  <a href={`${routeHref('volumes')}?q=is:unavailable`}>
                    {countWithNoun(gone, 'volume')}
                  </a>{' '}
                  unavailable.{' '}
                </>
              ) : (
                availability(counts)
              )}
              {short > 0 && (
                <>
                  <a href={`${routeHref('volumes')}?q=is:short`}>
                    {countWithNoun(short, 'volume')}
                  </a>{' '}
                  {short === 1 ? 'lacks' : 'lack'} a replica or a tie-breaker.{' '}
                </>
              )}
              {offline && (
                <>
                  <Subject of={offline.subjects[0] ?? ''}>{offline.summary}</Subject>
                  {offline.since !== undefined && ` for ${duration(serverNow() - offline.since)}`}.
                </>
              )}
            </h1>
          )
        }}
      </QueryView>
      {unsafe.length > 0 && (
        <p>
          The loss of <a href={routeHref('capacity')}>{oneOf(unsafe)}</a> would stop up to{' '}
          {countWithNoun(
            Math.max(...unsafe.map(({ breakCount }) => breakCount)),
            'volume or VM',
            'volumes and VMs',
          )}
          .
        </p>
      )}
    </header>
  )
}

function oneOf(checks: readonly GuaranteeCheck[]): string {
  const names = checks.map(({ domains }) => domains.join(' and '))
  if (names.length > 3) return `any of ${names.length} racks`
  return new Intl.ListFormat('en', { type: 'disjunction' }).format(names)
}

/** The most urgent findings. */
export function UrgentFindings() {
  const status = useStatus()
  const findings = status.value?.findings ?? []
  return (
    <Section title="Needs attention" note={status.value && findings.length}>
      <QueryView of={status}>
        {() =>
          findings.length === 0 ? (
            <p class="dim">Nothing needs attention.</p>
          ) : (
            findings.slice(0, SHOWN_FINDINGS).map((one) => <Needed key={one.reason} of={one} />)
          )
        }
      </QueryView>
      {findings.length > SHOWN_FINDINGS && (
        <p class="dim after">{findings.length - SHOWN_FINDINGS} more, less urgent.</p>
      )}
    </Section>
  )
}

function Needed({ of }: { readonly of: Finding }) {
  const { command, count: times, effect, since, subjects, summary, urgency } = of
  const [subject = ''] = subjects
  return (
    <article class="finding">
      <Glyph tone={urgencyTone(of)} label={urgency === 'Now' ? 'Urgent' : 'Soon'} />
      {times === 1 ? (
        <Subject of={subject} kind="strong">
          {summary}
        </Subject>
      ) : (
        <a class="strong" href={pageOfMany(subject)}>
          {summary}
        </a>
      )}
      <span class="faint num">{since !== undefined && duration(serverNow() - since)}</span>
      <p class="effect">{effect}</p>
      <CopyCommand command={command} look="icon" />
    </article>
  )
}

function pageOfMany(subject: string): string {
  if (subject.startsWith('volume/')) return `${routeHref('volumes')}?q=is:short`
  return `${routeHref('racks')}?by=state`
}
