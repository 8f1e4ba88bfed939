/** `keelson placement verify`: verify that workloads survive the loss of any failure domain. */
import {
  type GuaranteeCheck,
  GuaranteeMode,
  type Impact,
  impactKindToJSON,
  PlacementServiceService,
  type Shortage,
  VerifyGuaranteesResponse,
} from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Column, describe, enumLabel, type Tone, type View } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { defineVerb, text, texts, toggle, wholeNumber } from '../../verb/index.ts'
import { describeGaps } from '../cluster/tolerance.ts'
import { expandLabelAlias, shortLabel } from './label.ts'
import { shortageColumns } from './shortage.ts'

/** Domains that hold and are shown unless all are asked for. */
const SHOWN = 20

/** Domains that do not hold and whose breaks are listed unless all are asked for. */
const DETAILED = 3

/** `placement verify`. */
export const verify = defineVerb({
  name: 'verify',
  summary: 'verify that workloads survive the loss of any failure domain',
  description:
    'Without --failure-domain, checks the guarantees in the placement policies. Exits with 4 if a VM ' +
    'or volume could not recover from the loss of a domain. Nothing is changed.',
  flags: {
    failureDomain: texts(
      'label',
      'failure domain: node, rack, zone or a node label; may be repeated',
    ),
    losses: wholeNumber(
      'count',
      'number of failure domains lost at the same time (default: 1)',
      [1, 8],
    ),
    tenant: text('name', "check only this tenant's VMs and volumes"),
    full: toggle('list every failure domain and every affected resource'),
  },
  examples: [
    'placement verify',
    'placement verify --failure-domain rack',
    'placement verify --failure-domain node --losses 2 --full',
  ],
  async run({ flags, session }) {
    const client = await session.client()
    const response = await client.call(PlacementServiceService.verifyGuarantees, {
      guarantees: flags.failureDomain.map((name) => ({
        failureDomain: expandLabelAlias(name),
        losses: flags.losses ?? 1,
        mode: GuaranteeMode.GUARANTEE_MODE_WARN,
      })),
      tenant: flags.tenant ?? '',
      full: flags.full,
    })

    await session.print(proofView(response, flags.full))
    const broken = response.checks.filter(({ holds }) => !holds).length
    if (broken > 0) {
      throw new KeelsonError(
        'FAILED_PRECONDITION',
        `${broken} of ${response.checks.length} failure scenarios would leave VMs or volumes unable to recover`,
        { reason: 'breaks-redundancy' },
      )
    }
  },
})

function proofView(response: VerifyGuaranteesResponse, full: boolean): View {
  const { checks, resourceVersion } = response
  return {
    json: listJson('checks', VerifyGuaranteesResponse.toJSON(response)),
    names: checks.map(formatLostDomains),
    human({ paint, wide }) {
      const to = describe(paint, wide)
      if (checks.length === 0) {
        to.line(
          'No failover guarantee is configured. To check one: placement verify --failure-domain rack',
        )

        return to.text()
      }

      const broken = checks.filter(({ holds }) => !holds)
      const holding = checks.filter(({ holds }) => holds)
      const shown = full ? holding : holding.slice(0, SHOWN)
      to.table(checkColumns, [...broken, ...shown])

      if (shown.length < holding.length) {
        to.line(
          `… and ${holding.length - shown.length} more that hold (--full lists them)`,
          'faint',
        )
      }

      const detailed = full ? broken : broken.slice(0, DETAILED)
      for (const check of detailed) {
        to.section(`${formatLostDomains(check)} would break ${check.breakCount}:`, (inner) => {
          inner.table(impactColumns, check.breaks)
          const left = check.breakCount - check.breaks.length
          if (left > 0) inner.line(`… and ${left} more (--full lists them)`, 'faint')

          inner.table<Shortage>(shortageColumns, check.shortages)
        })
      }

      if (detailed.length < broken.length) {
        to.line(
          `… and ${broken.length - detailed.length} more failing scenarios (--full lists them)`,
          'faint',
        )
      }

      const held = broken.length === 0 ? 'All hold' : `${holding.length} of ${checks.length} hold`
      to.line(`${held} at revision ${resourceVersion}.`, broken.length === 0 ? 'good' : 'bad')

      const exposed = checks.filter(({ forecast }) => forecast?.gaps.length)
      for (const check of full ? exposed : exposed.slice(0, DETAILED)) {
        to.section(`Outside the guarantee, ${formatLostDomains(check)} would stop:`, (inner) =>
          describeGaps(check.forecast, inner),
        )
      }

      if (!full && exposed.length > DETAILED) {
        to.line(
          `… and ${exposed.length - DETAILED} more such scenarios (--full lists them)`,
          'faint',
        )
      }

      if (checks.some(({ forecast, unreplicatedCount }) => !forecast && unreplicatedCount)) {
        to.line('Some volumes would lose their only replica.', 'warning')
      }

      return to.text()
    },
  }
}

/** "rack=a", "rack=a+rack=b", or a node name. */
export function formatLostDomains({ domains, guarantee }: GuaranteeCheck): string {
  const label = shortLabel(guarantee?.failureDomain ?? '')

  const name = (value: string) => {
    if (label === 'node') return value
    return value === '' ? `no-${label}` : `${label}=${value}`
  }

  return domains.map(name).join('+')
}

const checkColumns: readonly Column<GuaranteeCheck>[] = [
  { title: 'LOSS OF', cell: formatLostDomains },
  { title: 'HOLDS', cell: ({ holds }) => (holds ? 'yes' : 'NO'), tone: toneOfHolds },
  { title: 'BREAKS', cell: ({ breakCount }) => String(breakCount), right: true },
  { title: 'PROOF', cell: ({ summary }) => summary.slice(summary.indexOf(': ') + 2) },
]

function toneOfHolds(text: string): Tone {
  return text === 'yes' ? 'good' : 'bad'
}

/** Columns for the impact on volumes and VMs. */
export const impactColumns: readonly Column<Impact>[] = [
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  {
    title: 'WHAT',
    cell: ({ kind }) => enumLabel(impactKindToJSON(kind), 'IMPACT_KIND_'),
    tone: toneOfImpact,
  },
  { title: 'WHY', cell: ({ reason }) => reason },
]

function toneOfImpact(text: string): Tone {
  return text === 'Restarts' || text === 'RedundancyReduced' ? 'warning' : 'bad'
}
