/** Shows a plan's moves: their cost, their order and the resulting node utilization. */
import type { MoveKind } from '@keelson/shared/model'
import type { ComponentChildren } from 'preact'
import { Section, Subject, Table } from '../../components/index.ts'
import { useRacks } from '../../data/index.ts'
import { bytes, countWithNoun, duration, percent } from '../../format.ts'

/** One move, of a rebalance or of a drain. */
export interface PlannedMoveRow {
  readonly subject: string
  readonly fromNode: string
  readonly toNode: string
  readonly copiedBytes: number
  readonly kind?: MoveKind
  /** Numbers of moves that have to be done before. */
  readonly after?: readonly number[]
}

const HOW: Readonly<Record<MoveKind, string>> = {
  Migrate: 'migrate',
  Restart: 'restart',
  Replica: 'replica',
  AddReplica: 'add replica',
}

const SHOWN = 200

/** What it costs in a few numbers, and the button beside them. */
export function PlanCosts({
  bytesPerSecond,
  children,
  extra,
  moves,
}: {
  readonly moves: readonly PlannedMoveRow[]
  readonly bytesPerSecond: number
  readonly extra: readonly [value: string, term: string]
  readonly children: ComponentChildren
}) {
  const copiedBytes = moves.reduce((sum, move) => sum + move.copiedBytes, 0)
  const vms = moves.filter(({ subject }) => subject.startsWith('vm/')).length
  const facts = [
    [countWithNoun(moves.length, 'move'), `${vms} of VMs`],
    [bytes(copiedBytes), 'to copy'],
    [duration((copiedBytes / bytesPerSecond) * 1_000), `at ${bytes(bytesPerSecond)}/s`],
    extra,
  ] as const

  return (
    <div class="approve">
      <dl>
        {facts.map(([value, term]) => (
          <div key={term}>
            <dt>{term}</dt>
            <dd>{value}</dd>
          </div>
        ))}
      </dl>
      {children}
    </div>
  )
}

export function PlanMoves({ moves }: { readonly moves: readonly PlannedMoveRow[] }) {
  return (
    <div class="grid plan grow">
      <Section
        title="Before and after"
        aside={
          <>
            <i class="key before" /> before <i class="key" /> after
          </>
        }
      >
        <Change moves={moves} />
      </Section>
      <Section title="Moves, in order">
        <Table
          caption="Moves"
          columns={[
            ['', ({ number }) => <span class="faint">{number}</span>, 'num tiny'],
            [
              'Resource',
              ({ subject }) => <Subject of={subject}>{subject.replace(/^.*\//, '')}</Subject>,
              'clip',
            ],
            ['How', ({ kind }) => <span class="dim">{kind ? HOW[kind] : 'move'}</span>],
            ['From', ({ fromNode }) => fromNode],
            ['To', ({ toNode }) => toNode],
            ['To copy', ({ copiedBytes }) => (copiedBytes > 0 ? bytes(copiedBytes) : '–'), 'num'],
            ['After', ({ after }) => <span class="faint">{after?.join(', ')}</span>, 'num'],
          ]}
          rows={moves.slice(0, SHOWN).map((move, index) => ({ ...move, number: index + 1 }))}
        />
        {moves.length > SHOWN && <p class="dim after">{moves.length - SHOWN} more</p>}
      </Section>
    </div>
  )
}

const ROW = 19
const SHOWN_NODES = 30

/** One line per node whose pools change, with their provisioned size before and after. */
function Change({ moves: all }: { readonly moves: readonly PlannedMoveRow[] }) {
  const moves = all.filter(({ subject }) => subject.startsWith('volume/'))
  const nodes = (useRacks().value?.domains ?? []).flatMap(({ nodes }) => nodes)
  const rows = nodes
    .flatMap(({ name, use }) => {
      const sum = (key: 'fromNode' | 'toNode') =>
        moves.reduce((total, move) => total + (move[key] === name ? move.copiedBytes : 0), 0)

      const deltaBytes = sum('toNode') - sum('fromNode')
      if (deltaBytes === 0 || use.promisableBytes === 0) return []

      const after = Math.max(0, use.poolPromised + deltaBytes / use.promisableBytes)
      return [{ name, before: use.poolPromised, after }]
    })
    .sort((a, b) => b.before - a.before)
    .slice(0, SHOWN_NODES)
  if (rows.length === 0) return <p class="dim">No data moves.</p>

  const x = (share: number) => 84 + Math.min(1.02, share) * 280
  const height = rows.length * ROW + 22
  const label = rows.map(
    ({ after, before, name }) => `${name} ${percent(before)} to ${percent(after)}`,
  )

  return (
    <figure class="change">
      <figcaption>Provisioned share of pool capacity, including overcommit</figcaption>
      <svg viewBox={`0 0 440 ${height}`} role="img" aria-label={label.join('; ')}>
        {[0, 0.5, 1].map((share) => (
          <g key={share}>
            <path class="tick" d={`M${x(share)} 4V${height - 18}`} />
            <text class="dim" x={x(share)} y={height - 4} text-anchor="middle">
              {percent(share)}
            </text>
          </g>
        ))}
        {rows.map(({ after, before, name }, index) => {
          const y = 13 + index * ROW
          return (
            <g key={name}>
              <text x="0" y={y + 4}>
                {name}
              </text>
              <path class="span" d={`M${x(before)} ${y}H${x(after)}`} />
              <circle class="before" cx={x(before)} cy={y} r="3.6" />
              <circle class="after" cx={x(after)} cy={y} r="4.4" />
              <text class="dim" x="438" y={y + 4} text-anchor="end">
                {Math.round(before * 100)} → {Math.round(after * 100)}
              </text>
            </g>
          )
        })}
      </svg>
    </figure>
  )
}
