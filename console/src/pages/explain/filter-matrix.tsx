/**
 * A matrix of placement rules (rows) and nodes (columns) that shows which rule rejects each node.
 */
import type { NodeVerdict, PlacementReport } from '@keelson/shared/model'
import { Bar, Section } from '../../components/index.ts'
import { count, countWithNoun } from '../../format.ts'
import { ruleName, sizeShortageOf } from './rules.ts'

/** Further nodes are counted but not shown. */
const MOST_NODES = 120

/** A node with its rack. */
export interface Candidate extends NodeVerdict {
  readonly rack: string
}

export function FilterMatrix({
  candidates,
  chosen,
  onPick,
  report,
}: {
  readonly report: PlacementReport
  readonly candidates: readonly Candidate[]
  readonly chosen: Candidate | undefined
  readonly onPick: (node: string) => void
}) {
  const steps = report.funnel.slice(1).map((step, index) => ({
    ...step,
    stopped: (report.funnel[index]?.remaining ?? 0) - step.remaining,
  }))

  const telling = steps.filter(({ stopped }) => stopped > 0)
  const silent = steps.length - telling.length
  const isPicture = candidates.length <= MOST_NODES
  const all = report.funnel[0]?.remaining ?? candidates.length

  const stoppedAt = ({ rejectedBy }: Candidate) => {
    const at = telling.findIndex(({ filter }) => filter === rejectedBy)
    return at < 0 ? telling.length : at
  }

  /** Racks stand apart. */
  const racks = [...Map.groupBy(candidates, ({ rack }) => rack).values()]
  const firsts = new Set(racks.map(([one]) => one))
  const line = (title: string, number: number, lookOf: (one: Candidate) => string) => (
    <div class="line" key={title}>
      <span>{title}</span>
      {isPicture ? (
        <span class="filter-cells">
          {candidates.map((one) => (
            <Cell
              key={one.node}
              of={one}
              look={`${lookOf(one)} ${one === chosen ? 'chosen' : ''} ${firsts.has(one) ? 'first' : ''}`}
              onPick={onPick}
            />
          ))}
        </span>
      ) : (
        <Bar size="tall" parts={[[number / all, '']]} label={`${number} of ${all}`} />
      )}
      <b>{count(number)}</b>
    </div>
  )

  return (
    <Section
      title="Candidates rejected by each rule"
      note={silent > 0 && `${countWithNoun(silent, 'more rule')} rejected no candidate`}
    >
      {/* biome-ignore lint/a11y/useSemanticElements: a picture, not part of a form */}
      <div
        class="sieve"
        role="group"
        aria-label={telling.map((one) => `${ruleName(one.filter)} stops ${one.stopped}`).join('; ')}
        style={{ '--steps': telling.length + 1 }}
      >
        {telling.map(({ filter, remaining }, index) =>
          line(ruleName(filter), remaining, (one) => {
            const at = stoppedAt(one)
            return at > index ? 'in' : at === index ? 'out' : 'gone'
          }),
        )}
        {line('Chosen', candidates.filter((one) => one.chosen).length, (one) =>
          one.chosen ? 'won' : 'gone',
        )}
        {isPicture && <Racks of={candidates} />}
      </div>
      <p class="legend">
        <span>
          <i /> still eligible
        </span>
        <span>
          <i class="warn" /> rejected by this rule
        </span>
        <span>
          <i class="quiet" /> available share of the request
        </span>
      </p>
    </Section>
  )
}

function Cell({
  look,
  of: candidate,
  onPick,
}: {
  readonly of: Candidate
  readonly look: string
  readonly onPick: (node: string) => void
}) {
  const { chosen, node, reason } = candidate
  const part = sizeShortageOf(candidate)?.part ?? 0
  return (
    <button
      type="button"
      tabIndex={-1}
      class={look}
      style={{ '--has': `${Math.round(part * 100)}%` }}
      title={`${node}: ${reason || (chosen ? 'chosen' : 'possible')}`}
      aria-label={node}
      onClick={() => onPick(node)}
    />
  )
}

/** Rack names below their nodes. */
function Racks({ of }: { readonly of: readonly Candidate[] }) {
  return (
    <div class="line racks-below">
      <span />
      <span class="filter-cells">
        {[...Map.groupBy(of, ({ rack }) => rack)].map(([rack, inside]) => (
          <em key={rack} style={{ flex: inside.length }}>
            {rack || '–'}
          </em>
        ))}
      </span>
      <b />
    </div>
  )
}
