/** `keelson cluster deletions`: review and confirm the deletions that are held after a restore. */
import {
  ClusterServiceService,
  type HeldDeletion,
  ListHeldDeletionsResponse,
} from '@keelson/shared/api'
import { type Column, renderTable, type View } from '../../output/index.ts'
import { listJson } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text, type VerbGroup } from '../../verb/index.ts'

const columns: readonly Column<HeldDeletion>[] = [
  { title: 'SUBJECT', cell: ({ subject }) => subject },
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'ACTION', cell: ({ action }) => action },
]

const list = defineVerb({
  name: 'list',
  summary: 'list the deletions that are held since a restore',
  examples: ['cluster deletions list', 'cluster deletions list -o json'],
  async run({ session }) {
    const client = await session.client()
    const response = await client.call(ClusterServiceService.listHeldDeletions, {})
    await session.print(deletionsView(response, ''))
  },
})

const confirm = defineVerb({
  name: 'confirm',
  summary: 'let the nodes carry out a held deletion',
  description: 'The data may be newer than the restored cluster state. Copy what you need first.',
  args: { subject: argument('a subject from the list, such as volume/data') },
  flags: {
    node: text('name', 'confirm only on this node (default: all nodes)', { complete: 'node' }),
    ...mutationFlags,
  },
  examples: [
    'cluster deletions confirm volume/data --dry-run',
    'cluster deletions confirm volume/data --node n1',
  ],
  async run({ args: { subject }, flags: { dryRun, node = '' }, session }) {
    const client = await session.client()
    const request = { subject, node, dryRun }
    const response = await client.call(ClusterServiceService.confirmHeldDeletions, request)
    await session.print(
      deletionsView(response, dryRun ? 'Dry run: nothing was changed.\n' : 'Confirmed.\n'),
    )
  },
})

function deletionsView(response: ListHeldDeletionsResponse, footer: string): View {
  const held = response.deletions
  return {
    json: listJson('deletions', ListHeldDeletionsResponse.toJSON(response)),
    names: [...new Set(held.map(({ subject }) => subject))],
    human(style) {
      const table = renderTable(columns, held, style)
      if (style.format === 'csv') return table
      return held.length === 0 ? 'No deletions are held.\n' : table + footer
    },
  }
}

export const deletions: VerbGroup = {
  name: 'deletions',
  summary: 'review deletions after a restore: list, confirm',
  verbs: [list, confirm],
}
