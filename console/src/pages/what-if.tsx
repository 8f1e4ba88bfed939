/** Simulates the loss of a rack or node on a copy of the cluster state. */
import { type Impact, type ImpactKind, RACK_LABEL, type WhatIfResult } from '@keelson/shared/model'
import { whatIf } from '@keelson/shared/web'
import {
  Bar,
  CopyCommand,
  Gaps,
  Glyph,
  QueryView,
  Section,
  Subject,
  Table,
} from '../components/index.ts'
import { useQuery, useRacks } from '../data/index.ts'
import { bytes, count, countWithNoun } from '../format.ts'
import { routeHref, setQuery, useRoute } from '../route.ts'
import type { StatusLabel } from '../status-labels.ts'

/** The worst first. */
const IMPACTS: Readonly<Record<ImpactKind, StatusLabel>> = {
  DataLost: ['bad', 'lose data'],
  Unavailable: ['bad', 'become unavailable'],
  Stops: ['bad', 'stop'],
  RedundancyLost: ['warn', 'stay degraded'],
  RedundancyReduced: ['work', 'are re-replicated'],
  Restarts: ['work', 'fail over'],
}

const KINDS = Object.keys(IMPACTS) as ImpactKind[]
/** More are chosen from a list. */
const MOST_BUTTONS = 8
const SHOWN = 12

export function WhatIf() {
  const { query } = useRoute()
  const racks = (useRacks().value?.domains ?? []).filter(({ domain }) => domain !== '')
  const node = query.get('host')
  const rack = query.get('lose') ?? racks[0]?.domain ?? ''
  const lose = (domain: string) => setQuery({ lose: domain, host: undefined, kind: undefined })
  const command = node ? `fail ${node}` : `fail rack=${rack}`
  return (
    <>
      <div class="title whatif">
        <h1>What if</h1>
        {racks.length <= MOST_BUTTONS ? (
          <fieldset class="switch" aria-label="Failure to simulate">
            {racks.map(({ domain }) => (
              <button
                type="button"
                key={domain}
                aria-pressed={!node && domain === rack}
                onClick={() => lose(domain)}
              >
                {domain} fails
              </button>
            ))}
          </fieldset>
        ) : (
          <select
            aria-label="Failure to simulate"
            onChange={(event) => lose(event.currentTarget.value)}
          >
            {racks.map(({ domain }) => (
              <option key={domain} value={domain} selected={domain === rack}>
                {domain} fails
              </option>
            ))}
          </select>
        )}
        {node && <span class="sub">{node} fails</span>}
        <span class="acts">
          <CopyCommand command={`keelson placement simulate ${command}`} />
        </span>
      </div>
      {(node || rack !== '') && <Played node={node} rack={rack} />}
    </>
  )
}

function Played({ node, rack }: { readonly node: string | null; readonly rack: string }) {
  const step = node ? { failNode: node } : { failDomain: { label: RACK_LABEL, value: rack } }
  const on = ['node', 'volume', 'vm']
  const answer = useQuery(whatIf, { steps: [step], full: true }, { on, keepsShown: true })
  return (
    <div class="grid capacity-b grow">
      <QueryView of={answer} computes>
        {({ results: [result] }) =>
          result && (
            <>
              <Follows of={result} />
              <Destinations of={result} />
            </>
          )
        }
      </QueryView>
    </div>
  )
}

function Follows({ of: { forecast, impactCounts, impacts } }: { readonly of: WhatIfResult }) {
  const { query } = useRoute()
  const chosen = query.get('kind')
  const shown = impacts.filter(({ kind }) => !chosen || kind === chosen)
  const counts = impactCounts.toSorted((a, b) => KINDS.indexOf(a.kind) - KINDS.indexOf(b.kind))
  return (
    <Section title="Impact" note="simulated; nothing was changed">
      {counts.length === 0 && <p class="said">No VM or volume is affected.</p>}
      <div class="impacts">
        {counts.map(({ count: number, kind }) => (
          <button
            type="button"
            key={kind}
            aria-pressed={chosen === kind}
            onClick={() => setQuery({ kind: chosen === kind ? undefined : kind })}
          >
            <Glyph tone={IMPACTS[kind][0]} />
            <b>{count(number)}</b>
            <span>{IMPACTS[kind][1]}</span>
          </button>
        ))}
      </div>
      {shown.length > 0 && (
        <Table
          caption="Impacts"
          columns={[
            ['', ({ kind }) => <Glyph tone={IMPACTS[kind][0]} label={IMPACTS[kind][1]} />, 'tiny'],
            [
              'Resource',
              ({ subject }: Impact) => (
                <Subject of={subject}>{subject.replace(/^.*\//, '')}</Subject>
              ),
              'clip',
            ],
            ['Reason', ({ reason }) => <span class="dim">{reason}</span>, 'clip wide'],
          ]}
          rows={shown.slice(0, SHOWN)}
        />
      )}
      {shown.length > SHOWN && <p class="dim after">{count(shown.length - SHOWN)} more</p>}
      <Gaps of={[forecast]} />
    </Section>
  )
}

function Destinations({
  of: { copiedBytes, moveCount, moves, shortages },
}: {
  readonly of: WhatIfResult
}) {
  const sums = new Map<string, { node: string; bytes: number; machines: number }>()
  for (const move of moves) {
    const sum = sums.get(move.toNode) ?? { node: move.toNode, bytes: 0, machines: 0 }
    sum.bytes += move.copiedBytes
    if (move.subject.startsWith('vm/')) sum.machines += 1

    sums.set(move.toNode, sum)
  }

  const rows = [...sums.values()].sort((a, b) => b.bytes - a.bytes).slice(0, SHOWN)
  const most = Math.max(1, ...rows.map((row) => row.bytes))
  return (
    <Section
      title="Failover targets"
      note={`${countWithNoun(moveCount, 'move')}, ${bytes(copiedBytes)} to copy`}
    >
      {rows.length > 0 && (
        <Table
          caption="Destinations"
          columns={[
            ['To', ({ node }) => <a href={routeHref('hosts', node)}>{node}</a>],
            [
              '',
              (row) => <Bar parts={[[row.bytes / most, '']]} label={bytes(row.bytes)} />,
              'stretch',
            ],
            ['Copied', (row) => (row.bytes > 0 ? bytes(row.bytes) : '–'), 'num'],
            ['VMs', ({ machines }) => machines || '–', 'num'],
          ]}
          rows={rows}
        />
      )}
      {shortages.map(({ missing, resource, where }) => (
        <p key={`${resource} ${where}`} class="note warn after">
          {resource === 'storage' || resource === 'memory' ? bytes(missing) : count(missing)} of{' '}
          {resource} are missing{where !== '' && ` in ${where}`}.
        </p>
      ))}
    </Section>
  )
}
