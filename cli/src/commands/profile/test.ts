/** `keelson profile test`: compare nodes with a hardware profile file. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  type Deviation,
  findProfileDeviations,
  profileMismatchReasons,
} from '@keelson/shared/profiles'
import { type Column, renderTable } from '../../output/index.ts'
import { argument, defineVerb, required, text } from '../../verb/index.ts'
import { fetchHardwareReports } from '../node/hardware/index.ts'
import { deviationColumns } from './kind.ts'
import { readProfileFile, readSpecs, resolveProfileInheritance } from './read.ts'

interface Found extends Deviation {
  readonly node: string
}

/** `profile test`. */
export const test = defineVerb({
  name: 'test',
  summary: 'compare nodes with a hardware profile file',
  description:
    'Shows which nodes match the profile and how they deviate from it. Nothing is changed.',
  args: { file: argument('YAML file', 'file') },
  flags: { against: required(text('node', 'node to compare, or "all"', { complete: 'node' })) },
  examples: ['profile test rack-a.yaml --against all', 'profile test rack-a.yaml --against n1'],
  async run({ args: { file }, flags: { against }, session }) {
    const own = await readProfileFile(session, file)
    const client = await session.client()
    const profile = resolveProfileInheritance(await readSpecs(client, own), own.name)
    const fleet = await fetchHardwareReports(client, '')
    const reports = fleet
      .map(({ node, sections }) => [node.meta?.name ?? '', sections] as const)
      .filter(([node]) => against === 'all' || node === against)
    if (reports.length === 0) {
      throw new KeelsonError(
        'NOT_FOUND',
        against === 'all'
          ? 'no node has reported its hardware'
          : `node "${against}" has not reported its hardware`,
      )
    }

    // An explicitly named node is compared even if it does not match.
    const matching = reports.filter(
      ([, sections]) => against !== 'all' || profileMismatchReasons(profile, sections).length === 0,
    )

    const found = matching.flatMap(([node, sections]) =>
      findProfileDeviations(profile, sections).map((deviation): Found => ({ node, ...deviation })),
    )

    const bad = new Set(found.map(({ node }) => node)).size
    await session.print({
      json: { matching: matching.map(([node]) => node), deviations: found },
      names: matching.map(([node]) => `node/${node}`),
      human: ({ headers, paint }) =>
        (found.length > 0 ? renderTable(columns, found, { headers, paint, wide: false }) : '') +
        `${matching.length} of ${reports.length} nodes compared with ${own.name}, ${bad} deviate\n`,
    })
  },
})

const columns: readonly Column<Found>[] = [
  { title: 'NODE', cell: ({ node }) => node },
  ...deviationColumns,
]
