/**
 * The racks page: rack elevations coloured by a chosen metric, with the selected node beside them.
 */

import { byName, type DomainSummary, type GuaranteeCheck } from '@keelson/shared/model'
import { useEffect, useMemo, useState } from 'preact/hooks'
import { CopyCommand, Glyph, QueryView, usePageKeys } from '../components/index.ts'
import { useFailureImpact, useRacks } from '../data/index.ts'
import { countWithNoun } from '../format.ts'
import { type HashRoute, setQuery } from '../route.ts'
import { stopCount } from '../status-labels.ts'
import {
  COLOURINGS,
  type Colouring,
  Elevation,
  type LossCounts,
  openNode,
  RacksWithProblems,
  SelectedNode,
  SelectedNodeInRack,
  showRack,
  stepNodes,
  worstOf,
} from './racks/index.ts'

export function Racks({ query }: HashRoute) {
  const answer = useRacks()
  const domains = useMemo(() => answer.value?.domains.toSorted(inRow) ?? [], [answer.value])
  const nodeCount = domains.reduce((sum, { nodeCount }) => sum + nodeCount, 0)
  const chosenBy = query.get('by') ?? ''
  const name = Object.hasOwn(COLOURINGS, chosenBy) ? chosenBy : 'memory'
  const by = COLOURINGS[name]!
  return (
    <div class="page">
      <header class="title">
        <h1>Racks</h1>
        {answer.value && (
          <span class="sub">
            {countWithNoun(nodeCount, 'node')} in{' '}
            {countWithNoun(domains.filter(({ domain }) => domain).length, 'rack')}
          </span>
        )}
        <span class="acts">
          <CopyCommand command="keelson node list -o wide" />
        </span>
      </header>
      {/* biome-ignore lint/a11y/useSemanticElements: a fieldset is for what is sent */}
      <div class="switch" role="group" aria-label="Colour by">
        {Object.entries(COLOURINGS).map(([word, { title }]) => (
          <button
            key={word}
            type="button"
            aria-pressed={word === name}
            onClick={() => setQuery({ by: word })}
          >
            {title}
          </button>
        ))}
        {by !== COLOURINGS.state && <Scale of={by} />}
      </div>
      <QueryView of={answer}>
        {() =>
          nodeCount === 0 ? (
            <div class="grid grow">
              <NoNodes />
            </div>
          ) : (
            <Standing of={domains} by={by} query={query} />
          )
        }
      </QueryView>
    </div>
  )
}

/** "r2" before "r10"; nodes without a rack come last. */
function inRow({ domain: a }: DomainSummary, { domain: b }: DomainSummary): number {
  if (a === '' || b === '') return Number(a === '') - Number(b === '')
  return byName(a, b)
}

function NoNodes() {
  return (
    <div>
      <p>No node has joined yet. Create a join token to enroll one:</p>
      <p class="after">
        <CopyCommand command="keelson cluster join-token create" look="small" />
      </p>
    </div>
  )
}

const UNKNOWN: LossCounts = { racks: new Map(), hosts: new Map() }

function Standing({
  by,
  of: domains,
  query,
}: {
  readonly by: Colouring
  readonly of: readonly DomainSummary[]
  readonly query: URLSearchParams
}) {
  const [losses, setLosses] = useState(UNKNOWN)
  const nodes = domains.flatMap(({ nodes }) => nodes)
  const [node, rack] = [query.get('host') ?? '', query.get('rack')]
  const isOf = (name: string | null) => domains.find(({ domain }) => domain === name)?.nodes ?? []
  const found = nodes.find(({ name }) => name === node) ?? worstOf(isOf(rack)) ?? worstOf(nodes)
  const chosen = found?.name ?? node
  usePageKeys((key) => {
    if (key === 'j') stepNodes(1)
    if (key === 'k') stepNodes(-1)
    if (key === 'Enter' && chosen) openNode(chosen)
  })
  useEffect(() => {
    if (rack !== null && node === '') showRack(rack)
    // Only where the address of a rack was opened.
  }, [])

  return (
    <div class="grid standing grow">
      {(nodes.length > 0 || by === COLOURINGS.loss) && <AskLosses onAnswer={setLosses} />}
      <div>
        <Elevation by={by} chosen={chosen} losses={losses} of={domains} />
      </div>
      <aside class="about" aria-label="Chosen node" aria-live="polite">
        <div>
          {found && <SelectedNode of={found} lossCount={losses.hosts.get(found.name)} />}
          {!found && rack !== null && (
            <SelectedNodeInRack host={node} rack={rack} losses={losses.hosts} />
          )}
          {!found && rack === null && <RacksWithProblems of={domains} />}
        </div>
      </aside>
    </div>
  )
}

/**
 * Renders nothing: the coordinator computes each failure's impact, which is slow for many nodes.
 */
function AskLosses({ onAnswer }: { readonly onAnswer: (losses: LossCounts) => void }) {
  const { at, value } = useFailureImpact()
  useEffect(() => {
    if (!value) return

    const { hosts, racks } = value
    onAnswer({ racks: new Map(racks.map(countOf)), hosts: new Map(hosts.map(countOf)) })
  }, [at, onAnswer])

  return null
}

const countOf = (check: GuaranteeCheck) => [check.domains[0] ?? '', stopCount(check)] as const

function Scale({ of: { isOpen, scale, worry, write } }: { readonly of: Colouring }) {
  return (
    <p class="scale">
      <span>{write(scale[0])}</span>
      <i />
      <span>
        {write(scale[1])}
        {isOpen && ' and more'}
      </span>
      {worry && (
        <>
          <Glyph tone="warn" />
          <span>{worry[1]}</span>
        </>
      )}
    </p>
  )
}
