/** `keelson cluster differences`: review what a restored state lacks, and continue from it. */

import { ClusterServiceService, DifferenceReport, type StateDifference } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { type Column, renderTable, type View } from '../../output/index.ts'
import { defineVerb, mutationFlags, texts, toggle, type VerbGroup } from '../../verb/index.ts'

const columns: readonly Column<StateDifference>[] = [
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'DIFFERENCE', cell: ({ found }) => found },
  { title: 'IF ACCEPTED', cell: ({ outcome }) => outcome },
]

const list = defineVerb({
  name: 'list',
  summary: 'list what the nodes have that the cluster state lacks',
  examples: ['cluster differences list', 'cluster differences list -o json'],
  async run({ session }) {
    const client = await session.client()
    const { report } = await client.call(ClusterServiceService.getDifferences, {})
    await session.print(reportView(report!, nextStep(report!)))
  },
})

const accept = defineVerb({
  name: 'accept',
  summary: 'give up the changes that the cluster state lacks, and end the hold',
  description:
    'No data is deleted. Guests that the state does not describe are shut down. ' +
    'To lose nothing, restore from the archives of the nodes instead: keelson cluster restore.',
  flags: {
    off: texts('node', 'confirm that this missing node is powered off', { complete: 'node' }),
    yes: toggle('skip the confirmation prompt'),
    ...mutationFlags,
  },
  examples: ['cluster differences accept --dry-run', 'cluster differences accept --off n3 --yes'],
  async run({ flags: { dryRun, off = [], yes }, session }) {
    const client = await session.client()

    const send = async (reportId: string, isDryRun: boolean): Promise<DifferenceReport> => {
      const request = { offNodes: [...off], reportId, dryRun: isDryRun }
      return (await client.call(ClusterServiceService.acceptDifferences, request)).report!
    }

    const report = await send('', true)
    if (dryRun) return session.print(reportView(report, 'Dry run: nothing was changed.\n'))
    if (yes) return session.print(reportView(await send(report.id, false), ACCEPTED))

    const { ask, stderr } = session.terminal
    await session.print(reportView(report, ''))
    if (!ask) throw usageError('there is no terminal to confirm on; pass --yes')

    const answer = await ask('Type "accept" to give these changes up: ')
    if (answer.trim() !== 'accept') {
      throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
    }

    await send(report.id, false)
    stderr.write(ACCEPTED)
  },
})

const ACCEPTED = 'Accepted: the nodes take orders again.\n'

function nextStep({ aheadNodes, missingNodes, onHold }: DifferenceReport): string {
  if (!onHold && aheadNodes.length === 0) return 'No node is ahead of the cluster state.\n'

  const off = missingNodes.map((node) => `--off ${node}`).join(' ')
  const lines = [
    aheadNodes.length > 0 && `Ahead of the cluster state: ${aheadNodes.join(', ')}.`,
    off && `No report yet, so the list takes them to be powered off: ${missingNodes.join(', ')}.`,
    'To lose nothing, restore from the archives of the nodes: keelson cluster restore --help',
    `To continue from this state instead: keelson cluster differences accept ${off}`.trimEnd(),
  ]

  return `${lines.filter(Boolean).join('\n')}\n`
}

function reportView(report: DifferenceReport, footer: string): View {
  const { aheadNodes, differences, onHold } = report
  return {
    json: DifferenceReport.toJSON(report),
    names: [...new Set(differences.map(({ subject }) => subject))],
    human(style) {
      const table = renderTable(columns, differences, style)
      if (style.format === 'csv') return table
      if (differences.length > 0) return `${table}\n${footer}`

      return `${onHold || aheadNodes.length > 0 ? 'No VM, volume or network differs.\n' : ''}${footer}`
    },
  }
}

export const differences: VerbGroup = {
  name: 'differences',
  summary: 'review a state that is older than its nodes: list, accept',
  verbs: [list, accept],
}
