/** Shows whether the cluster would survive the loss of a node or a rack. */
import type { FailureOutcome, FailureTolerance, GuaranteeCheck } from '@keelson/shared/model'
import type { JSX } from 'preact'
import { type Column, Gaps, QueryView, Section, State, Table } from '../../components/index.ts'
import { useFailureImpact, useTolerance } from '../../data/index.ts'
import { routeHref } from '../../route.ts'
import { lossState, type StatusLabel, stopCount } from '../../status-labels.ts'

const SHOWN_RACKS = 4

type Row = readonly [name: string, state: StatusLabel]

const OUTCOMES: Readonly<Record<FailureOutcome, StatusLabel>> = {
  Survives: ['ok', 'survived'],
  Manual: ['warn', 'needs manual fencing'],
  Stops: ['bad', 'not survived'],
  Empty: ['off', 'none yet'],
}

const COLUMNS: readonly Column<Row>[] = [
  ['Loss of', ([name]) => name],
  ['', ([, [tone, word]]) => <State tone={tone}>{word}</State>],
]

function nodeRows({
  apps,
  controlPlane,
  data,
  gateways,
  kubernetes,
  vms,
}: FailureTolerance): readonly Row[] {
  const rows: Row[] = [
    ['any node: data', OUTCOMES[data.outcome]],
    ['any node: VMs', OUTCOMES[vms.outcome]],
    ['any node: control plane', OUTCOMES[controlPlane.outcome]],
  ]
  if (gateways) rows.push(['any node: NAT gateways', OUTCOMES[gateways.outcome]])
  if (apps) rows.push(['any node: apps', OUTCOMES[apps.outcome]])
  if (kubernetes) rows.push(['any node: Kubernetes', OUTCOMES[kubernetes.outcome]])
  return rows
}

function rackRows(racks: readonly GuaranteeCheck[]): readonly Row[] {
  return racks
    .filter(({ domains }) => domains[0] !== '')
    .toSorted((a, b) => stopCount(b) - stopCount(a))
    .slice(0, SHOWN_RACKS)
    .map((check) => [check.domains.join(' and '), lossState([check])])
}

export function FailureToleranceSummary(): JSX.Element {
  const tolerance = useTolerance()

  return (
    <Section title="Failure tolerance" aside={<a href={routeHref('capacity')}>Details</a>}>
      <QueryView of={useFailureImpact()} computes>
        {({ hosts, racks }) => {
          const nodes: readonly Row[] = tolerance
            ? nodeRows(tolerance)
            : [['any node', lossState(hosts)]]

          return (
            <Table
              caption="Tolerated failures"
              columns={COLUMNS}
              rows={[...nodes, ...rackRows(racks)]}
            />
          )
        }}
      </QueryView>
      <Gaps of={Object.values(tolerance ?? {})} />
    </Section>
  )
}
