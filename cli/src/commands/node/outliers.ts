/**
 * `keelson node outliers`: find nodes whose hardware or settings differ from others of the same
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

/** `node outliers`. */
export const outliers = defineVerb({
  name: 'outliers',
  summary: 'find nodes whose hardware or settings differ from others of the same model',
  description:
    'Compares nodes of the same server model and shows where one differs from the majority, ' +
    'such as a missing DIMM, older disk firmware or a slower link.',
  flags: { selector: listingFlags.selector },
  examples: [
    'node outliers',
    'node outliers -l topology.kubernetes.io/rack=a',
    'node outliers -o json',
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
      human: ({ headers, paint }) =>
        found.length === 0
          ? `no outliers among ${nodes.size} nodes\n`
          : renderTable(columns, found, { headers, paint, wide: false }),
    })
  },
})

const columns: readonly Column<Outlier>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'PART', cell: ({ part }) => part },
  { title: 'HAS', cell: ({ has }) => has, tone: () => 'warning' },
  { title: 'USUAL', cell: ({ usual }) => usual },
  { title: 'HOSTS', cell: ({ count, of }) => `${count} of ${of}`, right: true },
]
