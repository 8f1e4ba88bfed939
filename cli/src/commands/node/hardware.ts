/** `keelson node hardware show`: show a node's hardware report. */
import { GetNodeHardwareResponse, NodeServiceService } from '@keelson/shared/api'
import { SECTION_NAMES } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { printMetrics, toPeriodSeconds } from '../../noun/index.ts'
import { describe } from '../../output/index.ts'
import { requireResponseField } from '../../resource/index.ts'
import { argument, choices, defineVerb, durationMs, text, toggle } from '../../verb/index.ts'
import { printDeviations } from '../profile/deviations.ts'
import { describeHardware, printDifferences, printTimeline } from './hardware/index.ts'

const HOUR_MS = 3_600_000

/** `node hardware show`. */
export const hardware = defineVerb({
  name: 'show',
  summary: "show a node's hardware report",
  description:
    'Values that could not be read are listed under their section with the reason. -o wide ' +
    'shows all columns and full lists. The last 100 changes of each section are kept. All ' +
    'metrics are kept for a day, and selected ones for five weeks.',
  args: { name: argument('name of the node', 'node') },
  flags: {
    section: choices(SECTION_NAMES, 'only these sections; may be repeated'),
    diff: text(
      'node|@time|@profile',
      'show only differences from another node, from an earlier time (@yesterday, @7d, ' +
        "@2026-12-01) or from the node's profile",
      { complete: 'node' },
    ),
    history: toggle('show the history of hardware changes'),
    metrics: toggle('show metrics such as memory and load for the last hour'),
    since: durationMs('with --history or --metrics: time range to show'),
  },
  examples: [
    'node hardware show n1',
    'node hardware show n1 --section disks -o wide',
    'node hardware show n1 --section cpu,numa,memory',
    'node hardware show n1 --diff n2',
    'node hardware show n1 --diff @yesterday',
    'node hardware show n1 --diff @profile',
    'node hardware show n1 --history --since 30d',
    'node hardware show n1 --metrics --since 6h',
    'node hardware show n1 -o json',
  ],
  async run({ args: { name }, flags, session }) {
    const { diff, history, metrics, section, since } = flags
    if ([diff !== undefined, history, metrics].filter(Boolean).length > 1) {
      throw usageError('use only one of --diff, --history and --metrics')
    }

    if (since !== undefined && !history && !metrics) {
      throw usageError('--since requires --history or --metrics')
    }

    if (diff === '@profile') return printDeviations(session, name)
    if (diff !== undefined) return printDifferences(session, section, name, diff)
    if (history) return printTimeline(session, section, name, since)

    const client = await session.client()
    if (metrics) {
      const query = { node: name, nameFilter: '', periodSeconds: toPeriodSeconds(since ?? HOUR_MS) }
      const answer = await client.call(NodeServiceService.getReadings, query)
      return printMetrics(session, answer, since ?? HOUR_MS)
    }

    const request = { node: name, sections: [...section] }
    const response = await client.call(NodeServiceService.getNodeHardware, request)
    const report = requireResponseField(response.hardware, `hardware of node "${name}"`)
    await session.print({
      json: GetNodeHardwareResponse.toJSON(response),
      names: report.sections.map(({ meta }) => `${name}/${meta?.name ?? ''}`),
      human({ paint, wide, nowMs }) {
        const description = describe(paint, wide)
        describeHardware(report, response.readings, description, { wide, nowMs })
        return description.text()
      },
    })
  },
})
