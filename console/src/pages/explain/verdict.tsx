/** Explains in numbers why a node was chosen or rejected, and ranks the closest candidates. */
import type { NodeVerdict, WhyNot } from '@keelson/shared/model'
import { Bar, Section, State, Table } from '../../components/index.ts'
import { routeHref } from '../../route.ts'
import { decidingFactor } from './deciding-factor.ts'
import { ruleName, sizeShortageOf } from './rules.ts'

const SHOWN = 8

export function Verdict({
  among,
  of: one,
  whyNot,
}: {
  readonly of: NodeVerdict
  readonly among: readonly NodeVerdict[]
  readonly whyNot: WhyNot | undefined
}) {
  const need = sizeShortageOf(one)
  const failed = (whyNot?.filters ?? []).filter(({ passed }) => !passed)
  const title = one.chosen
    ? `Why ${one.node}?`
    : one.rejectedBy
      ? `Why not ${one.node}?`
      : `${one.node} is eligible`

  return (
    <Section title={title} kind="why">
      {failed.length > 0 ? (
        failed.map(({ filter, reason }) => (
          <div key={filter}>
            <State tone={one.chosen ? 'hold' : 'warn'}>
              Fails: {ruleName(filter).toLowerCase()}
            </State>
            <p class="dim">{reason}</p>
          </div>
        ))
      ) : (
        <State tone={one.rejectedBy ? 'warn' : 'ok'}>
          {one.rejectedBy
            ? `Fails: ${ruleName(one.rejectedBy).toLowerCase()}`
            : 'Passes every rule'}
        </State>
      )}
      {one.chosen && !one.rejectedBy && <p>{decidingFactor(one, among)}</p>}
      {need && (
        <div class="needs">
          <span>needs</span>
          <Bar parts={[[1, 'quiet']]} label={`needs ${need.needs}`} />
          <span class="num">{need.needs}</span>
          <span>has</span>
          <Bar parts={[[need.part, '']]} label={`has ${need.has}`} />
          <span class="num">{need.has}</span>
        </div>
      )}
      {whyNot && !one.rejectedBy && <p class="dim">{whyNot.summary}</p>}
      <p>
        <a href={routeHref('hosts', one.node)}>Open the node</a>
      </p>
    </Section>
  )
}

/** The best of those that pass; or, when none does, those that came closest. */
export function Ranking({
  of,
  onPick,
}: {
  readonly of: readonly NodeVerdict[]
  readonly onPick: (node: string) => void
}) {
  const button = ({ node }: NodeVerdict) => (
    <button type="button" class="plain" onClick={() => onPick(node)}>
      {node}
    </button>
  )

  const passing = of.filter(({ rejectedBy, totalScore }) => rejectedBy === '' && totalScore > 0)
  const ranked = passing.toSorted((a, b) => b.totalScore - a.totalScore).slice(0, SHOWN)
  const best = ranked[0]?.totalScore
  if (best !== undefined) {
    return (
      <Section title="Best eligible candidates">
        <Table
          caption="Scores"
          columns={[
            ['Node', button],
            [
              '',
              ({ scores, totalScore }) => (
                <Bar
                  parts={scores.map(({ value, weight }, index) => [
                    (value * weight) / best,
                    index % 2 ? 'soft' : '',
                  ])}
                  label={`score ${totalScore.toFixed(2)}`}
                />
              ),
              'stretch',
            ],
            ['Score', ({ totalScore }) => totalScore.toFixed(2), 'num'],
          ]}
          rows={ranked}
        />
      </Section>
    )
  }

  const near = of
    .flatMap((one) => {
      const need = sizeShortageOf(one)
      return need ? { ...one, need } : []
    })
    .toSorted((a, b) => b.need.part - a.need.part)
  if (near.length === 0) return null
  return (
    <Section title="Closest">
      <Table
        caption="Nodes that came closest"
        columns={[
          ['Node', button],
          [
            '',
            ({ need }) => <Bar parts={[[need.part, 'soft']]} label={`has ${need.has}`} />,
            'stretch',
          ],
          ['Has', ({ need }) => need.has, 'num'],
        ]}
        rows={near.slice(0, SHOWN)}
      />
    </Section>
  )
}
