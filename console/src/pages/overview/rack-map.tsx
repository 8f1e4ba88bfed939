/** A small map of all racks and their nodes. */

import type { DomainSummary, NodeSummary } from '@keelson/shared/model'
import { Glyph, QueryView, Section } from '../../components/index.ts'
import { useRacks } from '../../data/index.ts'
import { countWithNoun, percent } from '../../format.ts'
import { routeHref } from '../../route.ts'
import { nodeState, type Tone } from '../../status-labels.ts'
import { heatIntensity } from '../racks/index.ts'

/** More racks are a map. */
const MOST_RACKS = 6
/** If a rack has more nodes, they are shown as cells. */
const MOST_LINES = 16

/** Nodes without a rack are shown if they have problems, or if there are no others. */
function shownRacks(all: readonly DomainSummary[]): readonly DomainSummary[] {
  const named = all.filter(({ domain, troubledCount }) => domain !== '' || troubledCount > 0)
  return named.length > 0 ? named : all
}

/** Leaves out what most names begin with: "a-01" for "sim-a-01". */
function shortNames(nodes: readonly NodeSummary[]): (name: string) => string {
  const [first = ''] = /^[^-]+-/.exec(nodes[0]?.name ?? '') ?? []
  const having = nodes.filter(({ name }) => name.startsWith(first)).length
  return (name) =>
    having > nodes.length / 2 && name.startsWith(first) ? name.slice(first.length) : name
}

/** Nodes by rack, coloured by allocated memory or by their problem. */
export function RackMap() {
  return (
    <Section title="Racks" aside={<a href={`${routeHref('racks')}?by=cpu`}>More rack views</a>}>
      <QueryView of={useRacks()}>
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
                      {rack.nodes.map((node) => (
                        <li key={node.name}>
                          <NodeLine of={node} name={nameOf(node.name)} />
                        </li>
                      ))}
                    </ol>
                  )}
                </div>
              ))}
            </div>
          )
        }}
      </QueryView>
      <p class="dim">Colours show allocated memory or node problems.</p>
    </Section>
  )
}

const titleOf = (node: NodeSummary) =>
  `${node.name}: ${nodeState(node)[1]}, ${percent(node.use.memory)} of its memory allocated`

function NodeLine({ name, of: node }: { readonly of: NodeSummary; readonly name: string }) {
  const [tone, word] = nodeState(node)
  const memory = percent(node.use.memory)
  return (
    <a
      class={tone}
      href={routeHref('hosts', node.name)}
      title={titleOf(node)}
      style={{ '--w': memory.replace(' ', '') }}
    >
      <Glyph tone={tone} label={word} />
      <span>{name}</span>
      <span>{tone === 'ok' ? memory : word}</span>
    </a>
  )
}

/** A column with one cell per node, or one for the rack if there are very many nodes. */
function Cells({ of: rack }: { readonly of: DomainSummary }) {
  if (rack.nodes.length === 0) {
    const tone = rack.offlineCount > 0 ? 'bad' : rack.troubledCount > 0 ? 'warn' : 'ok'
    const title = `${rack.domain}: ${countWithNoun(rack.nodeCount, 'node')}, ${rack.troubledCount} unhealthy`
    const href = `${routeHref('racks')}?rack=${encodeURIComponent(rack.domain)}`
    return <div class="cells">{cell(href, tone, title, rack.use.memory)}</div>
  }

  return (
    <div class="cells" title={rack.domain}>
      {rack.nodes.map((node) =>
        cell(routeHref('hosts', node.name), nodeState(node)[0], titleOf(node), node.use.memory),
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
    style={{ '--heat-part': heatIntensity(memory) }}
  />
)
