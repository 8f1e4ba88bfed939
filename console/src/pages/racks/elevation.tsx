/** Draws rack elevations, with each node in its position, scaled to the available space. */
import type { DomainSummary, NodeSummary } from '@keelson/shared/model'
import { summarizeNodes } from '@keelson/shared/web'
import type { RefObject } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import { Glyph, State } from '../../components/index.ts'
import { useQuery } from '../../data/index.ts'
import { bytes, countWithNoun, watts } from '../../format.ts'
import { routeHref, setQuery } from '../../route.ts'
import { nodeState } from '../../status-labels.ts'
import { COLOURINGS, type Colouring, computeNodeAppearance, heatIntensity } from './colours.ts'

/** More racks are drawn smaller. */
const MOST = { whole: 6, lines: 60 } as const
/** A rack with more nodes uses a denser layout. */
const MOST_ROOMY = 14
/** Nodes rendered in the first frame, enough for most screens; the rest follow in the next. */
const FIRST = 120
/** Number of racks whose nodes are fetched together. */
const SHELF = 24
/** Nodes are fetched before they scroll into view. */
const AHEAD = '50%'

type Size = 'whole' | 'lines' | 'cells'

/** The impact of each rack and node failure; both are empty while unknown. */
export interface LossCounts {
  readonly racks: ReadonlyMap<string, number>
  readonly hosts: ReadonlyMap<string, number>
}

/** What all racks have in common. */
interface Picture {
  readonly by: Colouring
  /** The name of the selected node. */
  readonly chosen: string
  readonly losses: LossCounts
}

/** All racks. A rack that was loaded without its nodes fetches them when it becomes visible. */
export function Elevation({
  of: racks,
  ...picture
}: Picture & { readonly of: readonly DomainSummary[] }) {
  const place = useRef<HTMLDivElement>(null)
  const seen = useShelvesInSight(place, racks.length)
  const [isFirst, setIsFirst] = useState(true)
  useEffect(() => setIsFirst(false), [])

  const size: Size =
    racks.length > MOST.lines ? 'cells' : racks.length > MOST.whole ? 'lines' : 'whole'

  const shelves = Array.from({ length: Math.ceil(racks.length / SHELF) }, (_, shelf) => {
    const own = racks.slice(shelf * SHELF, (shelf + 1) * SHELF)
    return (
      <Shelf
        key={shelf}
        {...picture}
        isFirst={isFirst}
        shelf={shelf}
        size={size}
        of={own}
        isSeen={seen.has(shelf)}
      />
    )
  })

  return (
    // What has the focus takes the keys: a button.
    // biome-ignore lint/a11y/noStaticElementInteractions: see above
    <div class={`elevation as-${size}`} ref={place} onKeyDown={walk}>
      {shelves}
    </div>
  )
}

function useShelvesInSight(
  place: RefObject<HTMLDivElement | null>,
  rackCount: number,
): ReadonlySet<number> {
  const [seen, setSeen] = useState<ReadonlySet<number>>(new Set())
  useEffect(() => {
    const racks = new Set<HTMLElement>()
    const observer = new IntersectionObserver(
      (entries) => {
        for (const { isIntersecting, target } of entries) {
          racks[isIntersecting ? 'add' : 'delete'](target as HTMLElement)
        }

        setSeen(new Set([...racks].map(({ dataset }) => Number(dataset.shelf))))
      },
      { root: document.querySelector('main'), rootMargin: AHEAD },
    )

    for (const rack of place.current?.querySelectorAll('.rack') ?? []) observer.observe(rack)
    return () => observer.disconnect()
  }, [place, rackCount])

  return seen
}

interface ShelfProps extends Picture {
  /** Whether nothing has been drawn yet. */
  readonly isFirst: boolean
  readonly of: readonly DomainSummary[]
  readonly shelf: number
  readonly size: Size
}

function Shelf({
  chosen,
  isFirst,
  isSeen,
  of: racks,
  ...props
}: ShelfProps & { readonly isSeen: boolean }) {
  const [asked, setAsked] = useState<readonly DomainSummary[]>()
  const lacksNodes = racks.some(({ nodeCount, nodes }) => nodes.length < nodeCount)
  const isAsking = lacksNodes && isSeen

  // Off-screen nodes are released.
  const shown = (isAsking && asked) || racks
  let nodeCount = 0
  return (
    <>
      {isAsking && <Asking of={racks} onAnswer={setAsked} />}
      {shown.map((rack) => {
        const isHere = rack.nodes.some(({ name }) => name === chosen)
        const isEmpty = isFirst && nodeCount >= FIRST
        nodeCount += rack.nodes.length
        return (
          <Rack
            key={rack.domain}
            {...props}
            isEmpty={isEmpty}
            of={rack}
            chosen={isHere ? chosen : ''}
          />
        )
      })}
    </>
  )
}

/** Renders nothing: fetches the nodes of some racks while mounted. */
function Asking({
  of: racks,
  onAnswer,
}: {
  readonly of: readonly DomainSummary[]
  readonly onAnswer: (racks: readonly DomainSummary[]) => void
}) {
  const question = { domains: racks.map(({ domain }) => domain), withNodes: true }
  const dependence = { on: ['node', 'pool', 'vm'], everyMs: 15_000, isLater: true } as const
  const { value } = useQuery(summarizeNodes, question, dependence)
  useEffect(() => {
    if (value) onAnswer(value.domains)
  }, [value, onAnswer])

  return null
}

function Rack({
  by,
  chosen,
  isEmpty,
  losses,
  of: rack,
  shelf,
  size,
}: Omit<ShelfProps, 'isFirst' | 'of'> & {
  /** Whether the rack's nodes are deferred to the next frame. */
  readonly isEmpty: boolean
  readonly of: DomainSummary
}) {
  const { domain, nodeCount, nodes, powerWatts, use } = rack
  const rackLoss = losses.racks.get(domain)
  const nodeLosses = by === COLOURINGS.loss ? losses.hosts : undefined

  // A change leaves most racks untouched, so only a few of thousands of nodes are diffed.
  return useMemo(() => {
    const name = domain || 'No rack'
    const isDense = nodes.length > MOST_ROOMY
    return (
      <section class="rack" data-shelf={shelf} data-rack={domain} aria-label={name}>
        <header title={name}>
          <h2>{name}</h2>
          {size === 'whole' && <Loss of={rackLoss} />}
        </header>
        {nodes.length === 0 ? (
          <div
            class="closed"
            title={`${name}: ${countWithNoun(nodeCount, 'node')}`}
            style={{ '--units': nodeCount, '--heat-part': heatIntensity(by.ofRack?.(use) ?? 0) }}
          />
        ) : (
          <ol class={isDense ? 'dense' : ''} style={{ '--units': nodes.length }}>
            {(isEmpty ? [] : nodes).map((node) => (
              <li key={node.name}>
                <Unit
                  by={by}
                  host={node}
                  isDense={isDense}
                  rack={domain}
                  size={size}
                  isChosen={node.name === chosen}
                  lossCount={nodeLosses?.get(node.name)}
                />
              </li>
            ))}
          </ol>
        )}
        {size === 'whole' && (
          <footer>
            {bytes(use.memoryBytes)} memory
            <span>{powerWatts === undefined ? '–' : watts(powerWatts)}</span>
          </footer>
        )}
      </section>
    )
  }, [by, chosen, nodeLosses, isEmpty, rack, rackLoss, shelf, size])
}

function Loss({ of: count }: { readonly of: number | undefined }) {
  if (count === undefined) return null
  if (count === 0) return <State tone="ok">failure tolerated</State>
  return (
    <a href={routeHref('capacity')}>
      <State tone="bad">failure stops {count}</State>
    </a>
  )
}

interface UnitProps {
  readonly by: Colouring
  readonly host: NodeSummary
  readonly isChosen: boolean
  /** Whether only one line fits. */
  readonly isDense: boolean
  readonly lossCount: number | undefined
  readonly rack: string
  readonly size: Size
}

function Unit({ by, host, isChosen, isDense, lossCount, rack, size }: UnitProps) {
  const { machineCount, name } = host
  const [state, word] = nodeState(host)
  const look = computeNodeAppearance(by, { host, lossCount })
  const label = [name, word, look.text !== word && `${by.title} ${look.text}`]
  const isCell = size === 'cells'
  return (
    <button
      type="button"
      class={`unit ${look.tone}`}
      data-host={name}
      aria-pressed={isChosen}
      // One is reached by the tab key, the others from there by arrows.
      tabIndex={isChosen ? 0 : -1}
      title={size === 'whole' ? undefined : label.filter(Boolean).join(', ')}
      aria-label={isCell ? label.filter(Boolean).join(', ') : undefined}
      style={{ '--heat-part': look.heat }}
      onClick={({ detail }) =>
        // A key on the chosen one opens it.
        isChosen && detail === 0 ? openNode(name) : setQuery({ host: name, rack })
      }
      onDblClick={() => openNode(name)}
    >
      {!isCell && (
        <>
          <Glyph tone={state} label={word} />
          <span class="name">
            {name}
            {size === 'whole' && !isDense && <small>{countWithNoun(machineCount, 'VM')}</small>}
          </span>
          {size === 'whole' && <Bays of={host} />}
          <span class={`value ${look.isWord ? 'word' : ''}`}>{look.text}</span>
        </>
      )}
    </button>
  )
}

/** Width of a bay with what is beside it, and height, in the units of the drawing. */
const BAY = { width: 6.5, height: 18 } as const

/** A node's front panel: one cell per bay, internal bays first. One element draws them all. */
function Bays({ of: { bays } }: { readonly of: NodeSummary }) {
  const failing = bays.filter((bay) => bay.failing)
  const names = failing.map(({ slot }) => (slot === '' ? 'internal disk' : `bay ${slot}`))
  const title =
    failing.length > 0 ? `Failing: ${names.join(', ')}` : countWithNoun(bays.length, 'disk')

  const placed = bays.toSorted((a, b) => Number(a.slot !== '') - Number(b.slot !== ''))
  const drawn = (isFailing: boolean) =>
    placed
      .map(({ failing, slot }, place) => {
        if (failing !== isFailing) return ''

        const x = place * BAY.width + 0.5
        return slot === '' ? `M${x} 4.5h4v9h-4z` : `M${x} .5h4v17h-4z`
      })
      .join('')

  const width = bays.length * BAY.width
  return (
    <svg
      class="bays"
      role="img"
      viewBox={`0 0 ${width} ${BAY.height}`}
      preserveAspectRatio="none"
      style={{ '--bays': bays.length }}
    >
      <title>{title}</title>
      <path d={drawn(false)} />
      {failing.length > 0 && <path class="bad" d={drawn(true)} />}
    </svg>
  )
}

export function openNode(name: string): void {
  location.hash = routeHref('hosts', name)
}

const nodesDrawn = () => [...document.querySelectorAll<HTMLElement>('.elevation [data-host]')]

/** Moves the selection by `step` nodes, across rack boundaries. */
export function stepNodes(step: number): void {
  const all = nodesDrawn()
  const at = all.findIndex((one) => one.ariaPressed === 'true')
  choose(all[Math.max(0, Math.min(all.length - 1, at + step))])
}

function choose(unit: HTMLElement | undefined): void {
  if (!unit) return

  setQuery({ host: unit.dataset.host, rack: unit.closest<HTMLElement>('.rack')?.dataset.rack })

  // What has the focus takes the next key, "Enter" above all.
  unit.focus({ preventScroll: true })
  unit.scrollIntoView({ block: 'nearest' })
}

/** Arrows: up and down in a rack, to the same height in the next one. */
function walk(event: KeyboardEvent): void {
  const up = { ArrowUp: -1, ArrowDown: 1 }[event.key]
  const aside = { ArrowLeft: -1, ArrowRight: 1 }[event.key]
  if (!up && !aside) return

  event.preventDefault()
  if (up) return stepNodes(up)

  const rack = (event.target as Element).closest('.rack')
  const racks = [...document.querySelectorAll('.elevation .rack')]
  const next = racks[racks.indexOf(rack!) + aside!]
  const height = [...(rack?.querySelectorAll('[data-host]') ?? [])].indexOf(event.target as Element)
  const units = [...(next?.querySelectorAll<HTMLElement>('[data-host]') ?? [])]
  choose(units[Math.min(height, units.length - 1)])
}
