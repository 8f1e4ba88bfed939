/** A node's network ports and the switch ports that they connect to. */
import type { NetworkLink } from '@keelson/shared/model'
import { QueryView, Section, State } from '../../components/index.ts'
import type { QueryResult } from '../../data/index.ts'
import { count, countWithNoun, truncateLabel } from '../../format.ts'
import type { Hardware } from './hardware.ts'

const ROW = 52
const HALF_BOX = 16

const switchOf = ({ neighbour }: NetworkLink) => neighbour?.systemName ?? neighbour?.chassisId ?? ''

export function Cables({ of: answer }: { readonly of: QueryResult<Hardware> }) {
  const ports = (answer.value?.nics?.links ?? []).filter(({ kind }) => kind === 'PHYSICAL')
  const wired = ports.filter(({ carrier, neighbour }) => neighbour || carrier)
  const told = wired.filter(({ neighbour }) => neighbour)
  const isOne = told.length > 1 && new Set(told.map(switchOf)).size === 1
  return (
    <Section title="Cables" aside={isOne && <State tone="warn">no switch redundancy</State>}>
      <QueryView of={answer}>
        {() => (
          <>
            {wired.length > 0 && <Drawing of={wired} isOneSwitch={isOne} />}
            <p class="dim">{describe(ports, wired, told)}</p>
          </>
        )}
      </QueryView>
    </Section>
  )
}

function describe(
  ports: readonly NetworkLink[],
  wired: readonly NetworkLink[],
  told: readonly NetworkLink[],
): string {
  if (ports.length === 0) return 'The node has not reported its network ports yet.'

  const sizes = [...new Set(wired.flatMap(({ mtu }) => mtu ?? []))]
  const free = ports.length - wired.length
  return [
    sizes.length > 0 && `MTU ${sizes.map(count).join(' and ')}.`,
    free > 0 && `${countWithNoun(free, 'port')} without a cable.`,
    told.length < wired.length && 'Enable LLDP on the switch to see its name.',
  ]
    .filter(Boolean)
    .join(' ')
}

function Drawing({
  isOneSwitch,
  of: wired,
}: {
  readonly of: readonly NetworkLink[]
  readonly isOneSwitch: boolean
}) {
  const portY = (index: number) => 26 + index * ROW
  const rows = wired.map((link, index) => ({ link, y: portY(index) }))

  // A switch stands in the middle of its cables.
  const switches = Map.groupBy(
    rows.filter(({ link }) => link.neighbour),
    ({ link }) => switchOf(link),
  )

  const switchY = (name: string) => {
    const own = switches.get(name) ?? []
    return own.reduce((sum, { y }) => sum + y, 0) / own.length
  }

  const label = wired.map(
    (link) =>
      `${link.name} to ${link.neighbour ? `${switchOf(link)} ${link.neighbour.portId}` : 'an unknown switch'}`,
  )

  return (
    <svg
      class="cables"
      viewBox={`0 0 440 ${wired.length * ROW}`}
      role="img"
      aria-label={label.join('; ')}
    >
      {rows.map(({ link, y }) => (
        <g key={link.name}>
          {link.neighbour && (
            <path
              class={`wire ${isOneSwitch ? 'warn' : ''}`}
              d={`M96 ${y}C200 ${y} 220 ${switchY(switchOf(link))} 330 ${switchY(switchOf(link))}`}
            />
          )}
          <Box x={1} y={y} width={95} />
          <text x={10} y={y - 2}>
            {truncateLabel(link.name, 13)}
          </text>
          <text x={10} y={y + 11} class="dim">
            {link.speedMbps === undefined ? '–' : `${link.speedMbps / 1_000} Gbit/s`}
          </text>
          <text x={108} y={y - 6} class="dim">
            {truncateLabel(link.neighbour?.portId ?? '', 22)}
          </text>
        </g>
      ))}
      {[...switches.keys()].map((name) => (
        <g key={name}>
          <title>{name}</title>
          <Box x={330} y={switchY(name)} width={108} />
          <text x={341} y={switchY(name) + 4}>
            {truncateLabel(name, 15)}
          </text>
        </g>
      ))}
    </svg>
  )
}

const Box = ({
  width,
  x,
  y,
}: {
  readonly x: number
  readonly y: number
  readonly width: number
}) => <rect x={x} y={y - HALF_BOX} width={width} height={2 * HALF_BOX} rx={3} />
