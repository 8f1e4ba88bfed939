/**
 * `keelson node outlier list`: find nodes whose hardware or settings differ from others of the same
 * model.
 */
import { comparableSections, listHardwareParts } from '@keelson/shared/model'
import { type Column, renderTable } from '../../output/index.ts'
import { defineVerb, listingFlags } from '../../verb/index.ts'
import {
  fetchHardwareReports,
  findHardwareOutliers as findOutliers,
  type Outlier,
} from './hardware/index.ts'

/** `node outlier list`. */
export const outliers = defineVerb({
  name: 'list',
  summary: 'find nodes whose hardware or settings differ from others of the same model',
  description:
    'Compares nodes of the same server model and shows where one differs from the majority, ' +
    'such as a missing DIMM, older disk firmware or a slower link.',
  flags: { selector: listingFlags.selector },
  examples: [
    'node outlier list',
    'node outlier list -l topology.kubernetes.io/rack=a',
    'node outlier list -o json',
  ],
  async run({ flags, session }) {
    const client = await session.client()
    const reported = await fetchHardwareReports(client, flags.selector ?? '')
    const nodes = new Map(
      reported.map(({ node, sections }) => [
        node.meta?.name ?? '',
        listHardwareParts(comparableSections(sections)),
      ]),
    )

    const found = findOutliers(nodes)
    await session.print({
      json: { outliers: found },
      names: [...new Set(found.map(({ node }) => `node/${node}`))],
      human: (style) =>
        found.length === 0 && style.format !== 'csv'
          ? `no outliers among ${nodes.size} nodes\n`
          : renderTable(columns, found, style),
    })
  },
})

const columns: readonly Column<Outlier>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'PART', cell: ({ part }) => part },
  { title: 'HAS', cell: ({ has }) => has, tone: () => 'warning' },
  { title: 'USUAL', cell: ({ usual }) => usual },
  { title: 'NODES', cell: ({ count, of }) => `${count} of ${of}`, right: true },
]
