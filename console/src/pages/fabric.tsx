/** The fabric page: nodes, their bonds and the switches that they are cabled to. */
import type { DomainSummary, NodeSummary } from '@keelson/shared/model'
import { summarizeNodes } from '@keelson/shared/web'
import type { ComponentChildren } from 'preact'
import { CopyCommand, QueryView, Section, State } from '../components/index.ts'
import { useQuery, useRacks } from '../data/index.ts'
import { countWithNoun } from '../format.ts'
import { type HashRoute, routeHref, setQuery } from '../route.ts'
import { type Attachment, buildFabric, GroupCard, useWiring } from './fabric/index.ts'

export function FabricPage({ query }: HashRoute) {
  const answer = useRacks()
  const racks = answer.value?.domains ?? []

  // If there are too many nodes to show at once, one rack is shown at a time.
  const isWhole = racks.every(({ nodeCount, nodes }) => nodes.length === nodeCount)
  const rack = query.get('rack') ?? racks[0]?.domain ?? ''
  return (
    <div class="page">
      <QueryView of={answer}>
        {() =>
          isWhole ? (
            <Wired of={racks.flatMap(({ nodes }) => nodes)} />
          ) : (
            <InRack key={rack} name={rack} of={racks} />
          )
        }
      </QueryView>
    </div>
  )
}

function InRack({
  name,
  of: racks,
}: {
  readonly name: string
  readonly of: readonly DomainSummary[]
}) {
  const question = { domains: [name], withNodes: true }
  const answer = useQuery(summarizeNodes, question, { on: ['node'], everyMs: 15_000 })
  return (
    <QueryView of={answer}>
      {({ domains }) => (
        <Wired of={domains.flatMap(({ nodes }) => nodes)}>
          <select
            aria-label="Rack"
            value={name}
            onChange={(event) => setQuery({ rack: event.currentTarget.value })}
          >
            {racks.map(({ domain }) => (
              <option key={domain} value={domain}>
                {domain || 'No rack'}
              </option>
            ))}
          </select>
        </Wired>
      )}
    </QueryView>
  )
}

function Wired({
  children,
  of: nodes,
}: {
  readonly of: readonly NodeSummary[]
  readonly children?: ComponentChildren
}) {
  const { questions, wired } = useWiring(nodes)
  const { groups, withProblems, unknown } = buildFabric(wired)
  const switches = groups.flatMap((group) => group.switches)
  const isKnown = wired.length === nodes.length
  return (
    <>
      {questions}
      <header class="title">
        <h1>Fabric</h1>
        <span class="sub">
          {countWithNoun(nodes.length, 'node')} on{' '}
          {countWithNoun(switches.length, 'switch', 'switches')}
        </span>
        {children}
        {!isKnown && <span class="wait">{wired.length} loaded…</span>}
        <span class="acts">
          <CopyCommand command="keelson node export csv" />
        </span>
      </header>
      <div class="grid standing grow">
        <div>
          <div class="fabric">
            {groups.map((group) => (
              <GroupCard key={group.switches.join()} of={group} />
            ))}
          </div>
          {unknown.length > 0 && <Unknown of={unknown} />}
          {isKnown && groups.length + unknown.length === 0 && (
            <p class="dim">No node has reported a network link yet.</p>
          )}
        </div>
        <aside class="about wrong" aria-label="Link problems">
          <CablingProblems of={withProblems} isKnown={isKnown} />
        </aside>
      </div>
    </>
  )
}

function CablingProblems({
  isKnown,
  of: withProblems,
}: {
  readonly of: readonly Attachment[]
  readonly isKnown: boolean
}) {
  return (
    <Section title="Not redundant">
      {isKnown && withProblems.length === 0 && (
        <p class="dim">
          All bond members are up and, where LLDP data is available, connected to two switches.
        </p>
      )}
      <ul>
        {withProblems.map(({ host, legs, name, problem }) => (
          <li key={`${host}/${name}`}>
            <a href={routeHref('hosts', host)}>{host}</a> <span class="faint">{name}</span>
            {problem && <State tone="bad">{problem}</State>}
            {legs.map(
              (leg) =>
                leg.problem && (
                  <State key={leg.link} tone="bad">
                    {leg.link}: {[leg.problem, leg.because].filter(Boolean).join(', ')}
                  </State>
                ),
            )}
          </li>
        ))}
      </ul>
    </Section>
  )
}

/** Switches advertise their names by LLDP, which nodes receive if they run lldpd. */
function Unknown({ of }: { readonly of: readonly Attachment[] }) {
  return (
    <Section
      title="No LLDP neighbor"
      note={countWithNoun(of.length, 'bond or link', 'bonds and links')}
    >
      <p class="dim">
        To see switch names, enable LLDP on the switches and install lldpd on the nodes.
      </p>
      <ul class="unheard">
        {of.map(({ host, legs, name }) => (
          <li key={`${host}/${name}`}>
            <a href={routeHref('hosts', host)}>{host}</a>{' '}
            <span class="faint">{legs.map(({ link }) => link).join(', ')}</span>
          </li>
        ))}
      </ul>
    </Section>
  )
}
