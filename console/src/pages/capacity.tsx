/**
 * The capacity page: remaining capacity and the impact of failures, computed on a copy of the
 * cluster state.
 */

import type { NodeSummary } from '@keelson/shared/model'
import { Bar, CopyCommand, QueryView, Section, State } from '../components/index.ts'
import { useFailureImpact, useRacks, useRemainingCapacity } from '../data/index.ts'
import { count, percent } from '../format.ts'
import { routeHref } from '../route.ts'
import { lossState, nodeState, stopCount } from '../status-labels.ts'
import { WhatIf } from './what-if.tsx'

/** Above this count, only nodes whose failure would cause an outage are shown. */
const MOST_CELLS = 600

export function Capacity() {
  return (
    <div class="page">
      <header class="title">
        <h1>Capacity</h1>
        <span class="sub">How many more VMs fit before a resource runs out</span>
        <span class="acts">
          <CopyCommand command="keelson placement capacity show --vm 4cpu,16GiB,40GiB,r2" />
        </span>
      </header>
      <div class="grid capacity-a">
        <Flavors />
        <OneNode />
      </div>
      <WhatIf />
    </div>
  )
}

function Flavors() {
  return (
    <Section title="Remaining capacity">
      <QueryView of={useRemainingCapacity()} computes>
        {({ flavors }) => (
          <div class="flavors">
            {flavors.map(({ flavor, now, withDomainLoss, withNodeLoss }) => (
              <article key={flavor}>
                <span>{flavor}</span>
                <div>
                  {(
                    [
                      ['now', now, ''],
                      ['with a node down', withNodeLoss, 'soft'],
                      ['with a rack down', withDomainLoss, 'soft'],
                    ] as const
                  ).map(([title, found, colour]) => [
                    <span key={title} class="dim">
                      {title}
                    </span>,
                    <Bar
                      key={`${title}-bar`}
                      parts={[[found.count / Math.max(1, now.count), colour]]}
                      label={`${found.count} ${title}`}
                    />,
                    <b key={`${title}-count`} class="num" title={found.summary}>
                      {count(found.count)}
                    </b>,
                    <span key={`${title}-why`} class="faint">
                      {found.bindingResource !== '' && `limited by ${found.bindingResource}`}
                    </span>,
                  ])}
                </div>
              </article>
            ))}
          </div>
        )}
      </QueryView>
    </Section>
  )
}

/** One cell per node, showing the current impact of its failure. */
function OneNode() {
  const losses = useFailureImpact()
  const racks = useRacks().value?.domains ?? []
  const nodes = losses.value?.hosts ?? []
  const broken = nodes.filter((loss) => stopCount(loss) > 0)
  const breaksOf = new Map(broken.map((loss) => [loss.domains[0] ?? '', loss]))
  const [tone, verdict] = lossState(nodes)
  const aside = broken.length > 0 ? `${count(broken.length)} not tolerated` : verdict
  return (
    <Section title="If one node fails" aside={losses.value && <State tone={tone}>{aside}</State>}>
      <QueryView of={losses} computes>
        {() => (
          <div class="losses">
            {racks.map((rack) => (
              <div key={rack.domain}>
                <h3>{rack.domain || 'No rack'}</h3>
                {(nodes.length <= MOST_CELLS
                  ? rack.nodes
                  : rack.nodes.filter(({ name }) => breaksOf.has(name))
                ).map((node) => {
                  const loss = breaksOf.get(node.name)
                  return (
                    <Cell
                      key={node.name}
                      of={node}
                      stops={loss && stopCount(loss)}
                      why={loss?.summary}
                    />
                  )
                })}
              </div>
            ))}
          </div>
        )}
      </QueryView>
      <p class="dim after">
        The number counts the VMs and volumes that would stop. The bar shows the node's provisioned
        storage.
      </p>
    </Section>
  )
}

function Cell({
  of: node,
  stops,
  why = 'its VMs fit on other nodes',
}: {
  readonly of: NodeSummary
  readonly stops: number | undefined
  readonly why: string | undefined
}) {
  const isGone = node.phase !== 'Online'
  const promised = percent(node.use.poolPromised)
  return (
    <a
      href={routeHref('hosts', node.name)}
      class={isGone ? 'gone' : stops ? 'bad' : ''}
      style={{ '--promised': promised.replace(' ', '') }}
      title={`${node.name}: ${isGone ? nodeState(node)[1] : why}; ${promised} of its storage provisioned`}
    >
      <span>{node.name}</span>
      {stops !== undefined && <b>{stops}</b>}
    </a>
  )
}
