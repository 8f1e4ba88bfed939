/** Draws a tenant's network topology, and marks the resources that a packet trace passes. */
import type { JSX } from 'preact'
import { truncateLabel } from '../../../format.ts'
import { subjectHref } from '../../../status-labels.ts'
import type { ResourceBox } from './graph.ts'
import { assignRows } from './layout.ts'
import type { TraceMarks } from './marks.ts'

const TITLES = ['External networks', 'Routers', 'Networks', 'VMs']
const WIDTH = 172
const HEIGHT = 44
const GAP = 40
const ROW = 56
const TOP = 28

export function TopologyDiagram({
  boxes,
  marks,
}: {
  readonly boxes: readonly ResourceBox[]
  readonly marks: TraceMarks
}): JSX.Element {
  const rows = assignRows(boxes)
  const byId = new Map(boxes.map((box) => [box.id, box]))
  const left = (column: number): number => column * (WIDTH + GAP) + 2
  const top = ({ id }: ResourceBox): number => TOP + (rows.get(id) ?? 0) * ROW

  const edge = (from: ResourceBox, to: ResourceBox): JSX.Element => {
    const [x, y, endY] = [left(from.column) + WIDTH, top(from) + HEIGHT / 2, top(to) + HEIGHT / 2]
    const path = `M${x} ${y}C${x + GAP} ${y} ${x} ${endY} ${x + GAP} ${endY}H${left(to.column)}`
    return (
      <path
        key={`${from.id} ${to.id}`}
        d={path}
        class={marks.has(from.id) ? marks.get(to.id) : undefined}
      />
    )
  }

  return (
    <svg
      class="network-diagram"
      viewBox={`0 0 ${left(TITLES.length) - GAP + 2} ${Math.max(...boxes.map(top)) + ROW}`}
    >
      <title>Network topology</title>
      {TITLES.map((title, column) => (
        <text key={title} class="dim" x={left(column)} y={14}>
          {title}
        </text>
      ))}
      {boxes.flatMap((box) =>
        box.parents.flatMap((id) => byId.get(id) ?? []).map((parent) => edge(parent, box)),
      )}
      {boxes.map((box) => {
        const [x, y, mark] = [left(box.column), top(box), marks.get(box.id)]
        return (
          <a key={box.id} href={subjectHref(box.id)!} class={mark}>
            <title>{`${box.id}: ${mark ?? box.details}`}</title>
            <rect x={x} y={y} width={WIDTH} height={HEIGHT} rx={4} />
            <text class="strong" x={x + 10} y={y + 18}>
              {truncateLabel(box.name, 20)}
            </text>
            <text class="dim" x={x + 10} y={y + 35}>
              {truncateLabel(box.details, 28)}
            </text>
            {mark && (
              <text x={x + WIDTH - 18} y={y + 18}>
                {mark === 'passes' ? '✓' : '×'}
              </text>
            )}
          </a>
        )
      })}
    </svg>
  )
}
