/** The cluster status in one sentence, and the findings that need attention. */

import {
  type Finding,
  type GuaranteeCheck,
  groupByCause,
  type RootCause,
} from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import { CopyCommand, Glyph, QueryView, Section, Subject } from '../../components/index.ts'
import { useFailureImpact, useStatus } from '../../data/index.ts'
import { countWithNoun, duration } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { SUBJECT_PAGES, stopCount, urgencyTone } from '../../status-labels.ts'
import { calmHeadline, headlineFindings } from './headline.ts'

const SHOWN_FINDINGS = 6

/** The cluster status in one sentence, with its reason. */
export function StatusSummary() {
  const status = useStatus()
  const racks = useFailureImpact().value?.racks ?? []
  const unsafe = racks.filter((check) => stopCount(check) > 0)
  return (
    <header class="verdict">
      <CopyCommand command="keelson cluster status" />
      <QueryView of={status}>
        {({ counts, findings = [] }) => {
          const shown = headlineFindings(findings)
          return (
            <h1 class="said">
              {shown.length === 0 && calmHeadline(counts)}
              {shown.map((finding) => (
                <span key={finding.reason}>
                  <FindingLink of={finding} />.{' '}
                </span>
              ))}
            </h1>
          )
        }}
      </QueryView>
      {unsafe.length > 0 && (
        <p>
          The loss of <a href={routeHref('capacity')}>{oneOf(unsafe)}</a> would stop up to{' '}
          {countWithNoun(Math.max(...unsafe.map(stopCount)), 'volume or VM', 'volumes and VMs')}.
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

/** The most urgent findings, grouped by cause. */
export function UrgentFindings() {
  const status = useStatus()
  const findings = groupByCause(status.value?.findings ?? [])
  return (
    <Section title="Needs attention" note={status.value && findings.length}>
      <QueryView of={status}>
        {() =>
          findings.length === 0 ? (
            <p class="dim">Nothing needs attention.</p>
          ) : (
            findings
              .slice(0, SHOWN_FINDINGS)
              .map((one) => <Needed key={one.cause.reason} of={one} />)
          )
        }
      </QueryView>
      {findings.length > SHOWN_FINDINGS && (
        <p class="dim after">{findings.length - SHOWN_FINDINGS} more, less urgent.</p>
      )}
    </Section>
  )
}

function Needed({ of: { cause, consequences } }: { readonly of: RootCause<Finding> }) {
  const { command, effect, since, urgency } = cause
  return (
    <article class="finding">
      <Glyph tone={urgencyTone(cause)} label={urgency === 'Now' ? 'Urgent' : 'Soon'} />
      <FindingLink of={cause} kind="strong" />
      <span class="faint num">{since !== undefined && duration(serverNow() - since)}</span>
      <p class="effect">{effect}</p>
      <CopyCommand command={command} look="icon" />
      {consequences.map((one) => (
        <p class="effect" key={one.reason}>
          <FindingLink of={one} kind="consequence" />
          {one.effect !== '' && `: ${one.effect}`}
        </p>
      ))}
    </article>
  )
}

function FindingLink({ kind = '', of }: { readonly of: Finding; readonly kind?: string }) {
  const href = of.count > 1 ? pageOfMany(of) : undefined
  return href ? (
    <a class={kind} href={href}>
      {of.summary}
    </a>
  ) : (
    <Subject of={of.subjects[0] ?? ''} kind={kind}>
      {of.summary}
    </Subject>
  )
}

function pageOfMany({ reason, subjects: [subject = ''] }: Finding): string | undefined {
  if (reason === 'VolumeDegraded') return `${routeHref('volumes')}?q=is:short`

  const page = SUBJECT_PAGES.get(subject.split('/')[0]!)
  if (page === 'hosts') return `${routeHref('racks')}?by=state`
  return page && routeHref(page)
}
