/** The side panel of the racks page: a summary of the selected node, or the main problems. */
import type { DomainSummary, NodeSummary } from '@keelson/shared/model'
import { getNodeHardware, summarizeNodes } from '@keelson/shared/web'
import { Facts, lazy, State } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { bytes, countWithNoun } from '../../format.ts'
import { routeHref, setQuery } from '../../route.ts'
import { nodeState } from '../../status-labels.ts'

/** The overview imports this module, and must not load the whole node page with it. */
const RebootReadiness = lazy(async () => (await import('../node/index.ts')).RebootReadiness)

const MOST_LISTED = 12

export function SelectedNode({
  lossCount,
  of: node,
}: {
  readonly of: NodeSummary
  readonly lossCount: number | undefined
}) {
  const { machineCount, message, name, replicaCount, use } = node
  const sections = ['system']
  const { value } = useQuery(getNodeHardware, { node: name, sections }, { on: ['inventory'] })
  const system = value?.hardware?.sections[0]?.system
  const [tone, word] = nodeState(node)
  return (
    <>
      <h2>
        <a href={routeHref('hosts', name)}>{name}</a>
      </h2>
      <State tone={tone}>{word}</State>
      {message && <p class="dim">{message}</p>}
      <Facts
        of={[
          ['Model', system?.product ?? '–'],
          ['Serial', <span class="mono">{system?.serial ?? '–'}</span>],
          ['Memory', `${bytes(use.memory * use.memoryBytes)} of ${bytes(use.memoryBytes)}`],
          [
            'Pools',
            use.poolBytes === 0
              ? 'None'
              : `${bytes((1 - use.poolWritten) * use.poolBytes)} free of ${bytes(use.poolBytes)}`,
          ],
          ['Runs', countWithNoun(machineCount, 'VM')],
          ['Stores', countWithNoun(replicaCount, 'replica')],
          [
            'Failure impact',
            lossCount === undefined
              ? '–'
              : lossCount === 0
                ? 'stops nothing'
                : `stops ${lossCount}`,
          ],
        ]}
      />
      <RebootReadiness host={name} />
      <div>
        <a class="button" href={routeHref('hosts', name)}>
          Open the node
        </a>
      </div>
    </>
  )
}

/** The selected node of a rack whose nodes are not all loaded. */
export function SelectedNodeInRack({
  host,
  losses,
  rack,
}: {
  readonly rack: string
  /** The one that is worst off if empty. */
  readonly host: string
  readonly losses: ReadonlyMap<string, number>
}) {
  const question = { domains: [rack], withNodes: true }
  const { value } = useQuery(summarizeNodes, question, { on: ['node', 'pool', 'vm'] })
  const nodes = value?.domains[0]?.nodes ?? []
  const found = nodes.find(({ name }) => name === host) ?? worstOf(nodes)
  return found ? (
    <SelectedNode of={found} lossCount={losses.get(found.name)} />
  ) : (
    <p class="wait">…</p>
  )
}

export function worstOf(nodes: readonly NodeSummary[]): NodeSummary | undefined {
  return nodes.find((node) => nodeState(node)[0] === 'bad') ?? nodes[0]
}

/** Where to look first among very many. */
export function RacksWithProblems({ of: racks }: { readonly of: readonly DomainSummary[] }) {
  const unhealthyRacks = racks
    .filter(({ troubledCount }) => troubledCount > 0)
    .toSorted((a, b) => b.troubledCount - a.troubledCount)

  return (
    <>
      <h2>{unhealthyRacks.length === 0 ? 'All racks are healthy' : 'Racks with problems'}</h2>
      {unhealthyRacks.length === 0 && <p class="dim">Select a node to see its details.</p>}
      <ul class="troubled">
        {unhealthyRacks.slice(0, MOST_LISTED).map(({ domain, nodeCount, troubledCount }) => (
          <li key={domain}>
            <button type="button" class="plain" onClick={() => showRack(domain)}>
              {domain || 'No rack'}
            </button>
            <span class="dim">
              {troubledCount} of {countWithNoun(nodeCount, 'node')}
            </span>
          </li>
        ))}
      </ul>
      {unhealthyRacks.length > MOST_LISTED && (
        <p class="dim">{countWithNoun(unhealthyRacks.length - MOST_LISTED, 'more rack')}.</p>
      )}
    </>
  )
}

/** Brings a rack into sight, and what is worst in it beside. */
export function showRack(domain: string): void {
  setQuery({ rack: domain, host: undefined })
  document
    .querySelector(`.rack[data-rack="${CSS.escape(domain)}"]`)
    ?.scrollIntoView({ block: 'center' })
}
