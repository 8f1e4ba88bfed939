/** `keelson disk locate`: turn on the locate LED of a disk's bay. */
import { DiskServiceService, LocateDiskResponse } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { duration } from '../../output/index.ts'
import { outcomeView, requireResponseField, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, durationMs, toggle } from '../../verb/index.ts'
import { diskKind, parseDisk } from './kind.ts'
import { waitForTask } from './task.ts'

const DEFAULT_MS = 10 * 60_000

/** `disk locate`. */
export const locate = defineVerb({
  name: 'locate',
  summary: "turn on the locate LED of a disk's bay",
  description: 'The node turns the LED off when the duration ends.',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: {
    duration: durationMs('how long the LED stays on (default: 10m, at most 1d)'),
    off: toggle('turn the LED off'),
  },
  examples: ['disk locate n1/sdb', 'disk locate n1/sdb --duration 1h', 'disk locate n1/sdb --off'],
  async run({ args, flags, session }) {
    if (flags.off && flags.duration !== undefined) {
      throw usageError('--duration and --off are mutually exclusive')
    }

    const client = await session.client()
    const periodMs = flags.off ? 0 : (flags.duration ?? DEFAULT_MS)
    const periodSeconds = Math.ceil(periodMs / 1_000)
    const asked = parseDisk(args.disk)
    const response = await client.call(DiskServiceService.locateDisk, { ...asked, periodSeconds })
    const disk = requireResponseField(response.disk, `disk "${args.disk}"`)
    if (response.task !== '') {
      await waitForTask(session, asked.node, response.task, 'setting the locate LED')
    }

    const slot = disk.disk?.bay?.slot
    const where = slot === undefined ? '' : ` at bay ${slot}`
    const outcome = flags.off ? 'LED is off' : `LED is lit${where} for ${duration(periodMs)}`
    const json = LocateDiskResponse.toJSON(response)
    await session.print(outcomeView(subjectOf(diskKind, disk), outcome, json))
  },
})
