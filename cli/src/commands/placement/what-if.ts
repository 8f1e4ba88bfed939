/** `keelson placement simulate`: simulate failures and changes without affecting the cluster. */
import {
  type ImpactCount,
  impactKindToJSON,
  type Move,
  moveKindToJSON,
  PlacementServiceService,
  WhatIfResponse,
  type WhatIfResult,
} from '@keelson/shared/api'
import { placeName } from '@keelson/shared/model'
import {
  type Column,
  type Description,
  describe,
  enumLabel,
  size,
  type View,
} from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { defineVerb, labels, restArguments, texts, toggle } from '../../verb/index.ts'
import { describeGaps } from '../cluster/tolerance.ts'
import { describeReport } from './report-view.ts'
import { shortageColumns } from './shortage.ts'
import { formatLostDomains, impactColumns } from './verify.ts'
import { parseSteps, STEPS_HELP } from './what-if-steps.ts'

/** Impacts and moves of a step that are shown unless all are asked for. */
const SHOWN = 10

/** `placement simulate`. */
export const whatIf = defineVerb({
  name: 'simulate',
  summary: 'simulate failures and changes without affecting the cluster',
  description: `Simulates the steps in order; separate them with "then". Steps: ${STEPS_HELP.join('; ')}.`,
  args: { steps: restArguments('steps to simulate, separated by "then"') },
  flags: {
    profile: texts('name', 'hardware profile of the nodes to add; same as profile=NAME'),
    like: texts('node', 'existing node to use as a template for added nodes; same as like=NODE', {
      complete: 'node',
    }),
    count: texts('count', 'number of nodes to add or workloads to place; same as count=N'),
    labels: labels('labels of the nodes to add; may be repeated'),
    full: toggle('list every affected resource and every move'),
  },
  examples: [
    'placement simulate fail rack=a',
    'placement simulate fail n3 then return n3',
    'placement simulate drain n2 then remove n7',
    'placement simulate add nodes --profile ax162 --count 3 --labels rack=d',
    'placement simulate add node --profile ax162 --count 3 then place 4cpu,16GiB --count 10',
    'placement simulate add nodes like=n1 count=2 then place 4cpu,16GiB,100GiB,r2 count=10',
  ],
  async run({ args, flags, session }) {
    const { steps, texts } = await parseSteps(args.steps, flags)
    const client = await session.client()
    const response = await client.call(PlacementServiceService.whatIf, { steps, full: flags.full })
    await session.print(playView(response, texts, flags.full))
  },
})

function playView(response: WhatIfResponse, steps: readonly string[], full: boolean): View {
  const { resourceVersion, results } = response
  return {
    json: listJson('results', WhatIfResponse.toJSON(response)),
    names: results.flatMap(({ impacts }) => impacts.map(({ subject }) => subject)),
    human({ paint, wide }) {
      const to = describe(paint, wide)
      for (const [index, result] of results.entries()) {
        to.section(`${index + 1}. ${steps[index] ?? ''}`, (inner) =>
          describeResult(inner, result, full ? Infinity : SHOWN),
        )
      }

      to.line(`Simulated from revision ${resourceVersion}. Nothing was changed.`, 'faint')
      return to.text()
    },
  }
}

function describeResult(to: Description, result: WhatIfResult, most: number): void {
  const { brokenGuarantees, impactCounts, impacts, moveCount, moves, report, shortages } = result
  const bad = brokenGuarantees.length > 0 || shortages.length > 0
  to.line(result.summary, bad ? 'bad' : 'plain')

  const all = impactCounts.reduce((sum, { count }) => sum + count, 0)
  to.section(`Impacts (${impactCounts.map(countText).join(', ')}):`, (inner) => {
    inner.table(impactColumns, impacts.slice(0, most))
    moreLine(inner, all - Math.min(most, impacts.length))
  })

  to.section('Why these stop or wait:', (inner) => describeGaps(result.forecast, inner))

  const toCopy = result.copiedBytes > 0n ? `, ${size(result.copiedBytes)} to copy` : ''
  to.section(`Moves (${moveCount}${toCopy}):`, (inner) => {
    inner.table(moveColumns, moves.slice(0, most))
    moreLine(inner, moveCount - Math.min(most, moves.length))
  })
  to.section('Shortages:', (inner) => inner.table(shortageColumns, shortages))
  to.section('Guarantees that no longer hold:', (inner) =>
    inner.table<(typeof brokenGuarantees)[number]>(
      [
        { title: 'LOSS OF', cell: formatLostDomains },
        { title: 'WHY', cell: ({ summary }) => summary.slice(summary.indexOf(': ') + 2) },
      ],
      brokenGuarantees,
    ),
  )

  if (report) to.section('The last one:', (inner) => describeReport(inner, report))
}

function moreLine(to: Description, more: number): void {
  if (more > 0) to.line(`… and ${more} more (--full lists them)`, 'faint')
}

function countText({ count, kind }: ImpactCount): string {
  return `${count} ${enumLabel(impactKindToJSON(kind), 'IMPACT_KIND_')}`
}

const moveColumns: readonly Column<Move>[] = [
  { title: '#', cell: ({ number }) => String(number), right: true },
  { title: 'MOVE', cell: ({ kind }) => enumLabel(moveKindToJSON(kind), 'MOVE_KIND_') },
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'FROM', cell: ({ fromNode, fromPool }) => placeName(fromNode, fromPool) },
  { title: 'TO', cell: ({ toNode, toPool }) => placeName(toNode, toPool) },
  {
    title: 'COPIES',
    cell: ({ copiedBytes }) => (copiedBytes === 0n ? '' : size(copiedBytes)),
    right: true,
  },
  { title: 'AFTER', cell: ({ after }) => after.join(','), wide: true },
  { title: 'WHY', cell: ({ reason }) => reason, wide: true },
]
