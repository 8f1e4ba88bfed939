/** Is anything at risk, what needs me, what is under way, how much room is there, what may I lose? */

import type { DomainSummary, Finding, GuaranteeCheck, NodeSummary } from '@keelson/shared/model'
import { serverNow } from '@keelson/shared/web'
import { to } from '../address.ts'
import { useEvents, useLosses, useRacks, useResyncs, useRoom, useStatus } from '../data/index.ts'
import { bytes, count, duration, many, percent } from '../format.ts'
import {
  Answered,
  Bar,
  CopyCommand,
  Events,
  Glyph,
  Section,
  State,
  Subject,
  Table,
} from '../parts/index.ts'
import { hostState, type Tone, urgencyTone } from '../words.ts'
import type { Page } from './page.ts'
import { heat } from './racks/index.ts'

/** More racks are a map. */
const MOST_RACKS = 6
/** If a rack has more, hosts are cells. */
const MOST_LINES = 16
const SHOWN_FINDINGS = 6

export const overview: Page = {
  name: 'overview',
  title: 'Overview',
  key: 'o',
  view: Overview,
  needs: 'SummarizeNodes',
  icon: 'M2 8.5 8 3l6 5.5M4 7.5V13h8V7.5',
}

function Overview() {
  return (
    <div class="page">
      <Verdict />
      <div class="grid overview-a">
        <Needs />
        <Picture />
      </div>
      <div class="grid overview-b">
        <Copies />
        <Room />
        <Losses />
      </div>
      <div class="grid overview-c">
        <Section title="Recent changes">
          <Events of={useEvents(14)} />
        </Section>
      </div>
    </div>
  )
}

/** The answer in one sentence, with its reason, as a colleague would give it. */
function Verdict() {
  const status = useStatus()
  const racks = useLosses().value?.racks ?? []
  const unsafe = racks.filter(({ holds }) => !holds)
  return (
    <header class="verdict">
      <CopyCommand command="keelson cluster status" />
      <Answered of={status}>
        {({ counts, findings = [] }) => {
          const gone = counts['volumes.failed'] ?? 0
          const short = counts['volumes.degraded'] ?? 0
          const offline = findings.find(({ reason }) => reason === 'HostOffline')
          return (
            <h1 class="said">
              {gone > 0 ? (
                <>
                  <a href={`${to('volumes')}?q=is:unavailable`}>{many(gone, 'volume')}</a>{' '}
                  unavailable.{' '}
                </>
              ) : (
                'All volumes are available. '
              )}
              {short > 0 && (
                <>
                  <a href={`${to('volumes')}?q=is:short`}>{many(short, 'volume')}</a>{' '}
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
      </Answered>
      {unsafe.length > 0 && (
        <p>
          The loss of <a href={to('capacity')}>{oneOf(unsafe)}</a> would stop up to{' '}
          {many(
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

function Needs() {
  const status = useStatus()
  const findings = status.value?.findings ?? []
  return (
    <Section title="Needs attention" note={status.value && findings.length}>
      <Answered of={status}>
        {() =>
          findings.length === 0 ? (
            <p class="dim">Nothing needs attention.</p>
          ) : (
            findings.slice(0, SHOWN_FINDINGS).map((one) => <Needed key={one.reason} of={one} />)
          )
        }
      </Answered>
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
  if (subject.startsWith('volume/')) return `${to('volumes')}?q=is:short`
  return `${to('racks')}?by=state`
}

/** Hosts that stand in no rack are shown when they are in trouble, or when there are no others. */
function shownRacks(all: readonly DomainSummary[]): readonly DomainSummary[] {
  const named = all.filter(({ domain, troubledCount }) => domain !== '' || troubledCount > 0)
  return named.length > 0 ? named : all
}

/** Leaves out what most names begin with: "a-01" for "sim-a-01". */
function shortNames(hosts: readonly NodeSummary[]): (name: string) => string {
  const [first = ''] = /^[^-]+-/.exec(hosts[0]?.name ?? '') ?? []
  const having = hosts.filter(({ name }) => name.startsWith(first)).length
  return (name) =>
    having > hosts.length / 2 && name.startsWith(first) ? name.slice(first.length) : name
}

function Picture() {
  return (
    <Section title="Racks" aside={<a href={`${to('racks')}?by=cpu`}>More rack views</a>}>
      <Answered of={useRacks()}>
        {({ domains: all }) => {
          const domains = shownRacks(all)
          const isTall = domains.some(({ nodes }) => nodes.length > MOST_LINES)
          const nameOf = shortNames(domains.flatMap(({ nodes }) => nodes))
          return domains.length > MOST_RACKS ? (
            <div class="map">
              {domains.map((rack) => (
                <Cells key={rack.domain} of={rack} />
              ))}
            </div>
          ) : (
            <div class={isTall ? 'mini tall' : 'mini'}>
              {domains.map((rack) => (
                <div key={rack.domain}>
                  <h3>
                    {rack.domain || 'No rack'}
                    <span class="dim">{percent(rack.use.memory)}</span>
                  </h3>
                  {isTall ? (
                    <Cells of={rack} />
                  ) : (
                    <ol>
                      {rack.nodes.map((host) => (
                        <li key={host.name}>
                          <HostLine of={host} name={nameOf(host.name)} />
                        </li>
                      ))}
                    </ol>
                  )}
                </div>
              ))}
            </div>
          )
        }}
      </Answered>
      <p class="dim">Colours show allocated memory or node problems.</p>
    </Section>
  )
}

const titleOf = (host: NodeSummary) =>
  `${host.name}: ${hostState(host)[1]}, ${percent(host.use.memory)} of its memory allocated`

function HostLine({ name, of: host }: { readonly of: NodeSummary; readonly name: string }) {
  const [tone, word] = hostState(host)
  const memory = percent(host.use.memory)
  return (
    <a
      class={tone}
      href={to('hosts', host.name)}
      title={titleOf(host)}
      style={{ '--w': memory.replace(' ', '') }}
    >
      <Glyph tone={tone} label={word} />
      <span>{name}</span>
      <span>{tone === 'ok' ? memory : word}</span>
    </a>
  )
}

/** A column with a cell for each host; of very many hosts one for the rack. */
function Cells({ of: rack }: { readonly of: DomainSummary }) {
  if (rack.nodes.length === 0) {
    const tone = rack.offlineCount > 0 ? 'bad' : rack.troubledCount > 0 ? 'warn' : 'ok'
    const title = `${rack.domain}: ${many(rack.nodeCount, 'node')}, ${rack.troubledCount} unhealthy`
    const href = `${to('racks')}?rack=${encodeURIComponent(rack.domain)}`
    return <div class="cells">{cell(href, tone, title, rack.use.memory)}</div>
  }
  return (
    <div class="cells" title={rack.domain}>
      {rack.nodes.map((host) =>
        cell(to('hosts', host.name), hostState(host)[0], titleOf(host), host.use.memory),
      )}
    </div>
  )
}

/** One of very many: no component, and a label instead of text that would be laid out. */
const cell = (href: string, tone: Tone, title: string, memory: number) => (
  // biome-ignore lint/a11y/useAnchorContent: see above
  <a
    key={href}
    href={href}
    title={title}
    class={tone}
    aria-label={title}
    style={{ '--heat-part': heat(memory) }}
  />
)

function Copies() {
  const { value } = useStatus()
  const copying = useResyncs().value
  const resyncs = copying?.resyncs ?? []
  const counts = value?.counts ?? {}
  const all = counts.volumes ?? 0
  const parts = [
    ['fully replicated', 'soft', counts['volumes.ready'] ?? 0],
    ['being created', '', counts['volumes.pending'] ?? 0],
    ['degraded', 'warn', counts['volumes.degraded'] ?? 0],
    ['unavailable', 'bad', counts['volumes.failed'] ?? 0],
  ] as const
  return (
    <Section title="Replication" aside={<a href={to('volumes')}>{many(all, 'volume')}</a>}>
      <Bar
        size="tall"
        parts={parts.map(([, colour, number]) => [number / Math.max(1, all), colour])}
        label={parts.map(([word, , number]) => `${number} ${word}`).join(', ')}
      />
      <ul class="legend">
        {parts
          .filter(([, , number]) => number > 0)
          .map(([word, colour, number]) => (
            <li key={word}>
              <i class={colour} />
              <b>{count(number)}</b> {word}
            </li>
          ))}
      </ul>
      {resyncs.length > 0 && (
        <Table
          caption="Resyncs in progress"
          columns={[
            ['Resyncing', ({ volume }) => <a href={to('volumes', volume)}>{volume}</a>, 'clip'],
            ['To', ({ toNode }) => toNode],
            ['Left', ({ remainingBytes }) => bytes(remainingBytes), 'num'],
            [
              'Ends in',
              ({ expectedAt }) =>
                expectedAt === undefined ? '–' : duration(expectedAt - serverNow()),
              'num',
            ],
          ]}
          rows={resyncs.slice(0, 6)}
        />
      )}
      {copying && resyncs.length === 0 && <p class="dim">No resyncs in progress.</p>}
    </Section>
  )
}

function Room() {
  return (
    <Section title="Remaining capacity" aside={<a href={to('capacity')}>What if</a>}>
      <Answered of={useRoom()} computes>
        {({ flavors }) => (
          <Table
            caption="How many more VMs fit"
            columns={[
              ['VM', ({ flavor }) => flavor],
              ['Now', ({ now }) => count(now?.count ?? 0), 'num strong'],
              ['−1 rack', ({ withDomainLoss }) => count(withDomainLoss?.count ?? 0), 'num'],
              ['Limited by', ({ now }) => <span class="dim">{now?.bindingResource}</span>],
            ]}
            rows={flavors}
          />
        )}
      </Answered>
    </Section>
  )
}

function Losses() {
  return (
    <Section title="Failure tolerance" aside={<a href={to('capacity')}>Details</a>}>
      <Answered of={useLosses()} computes>
        {({ hosts, racks }) => {
          const breaking = hosts.filter(({ holds }) => !holds)
          const worst = Math.max(0, ...breaking.map(({ breakCount }) => breakCount))
          const anyHost = { name: 'any one node', holds: breaking.length === 0, breakCount: worst }
          const some = racks
            .filter(({ domains }) => domains[0] !== '')
            .toSorted((a, b) => Number(a.holds) - Number(b.holds))
            .slice(0, 4)
          return (
            <>
              <Table
                caption="Tolerated failures"
                columns={[
                  ['Loss of', ({ name }) => name],
                  [
                    '',
                    ({ breakCount, holds }) =>
                      holds ? (
                        <State tone="ok">survived</State>
                      ) : (
                        <State tone="bad">stops {breakCount}</State>
                      ),
                  ],
                ]}
                rows={[
                  ...some.map((one) => ({
                    ...one,
                    name: one.domains.join(' and '),
                  })),
                  anyHost,
                ]}
              />
              {breaking.length > 0 && (
                <p class="dim after">
                  Failure not tolerated for {many(breaking.length, 'node')}:{' '}
                  <a href={`${to('racks')}?by=loss`}>
                    {breaking
                      .slice(0, 6)
                      .map(({ domains }) => domains[0])
                      .join(', ')}
                    {breaking.length > 6 && ' and others'}
                  </a>
                </p>
              )}
            </>
          )
        }}
      </Answered>
    </Section>
  )
}
