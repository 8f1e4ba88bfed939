/** `keelson disk add`: add an unused disk to an existing pool. */
import { AdoptDiskResponse, DiskServiceService } from '@keelson/shared/api'
import { outcomeView, requireResponseField, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, required, text } from '../../verb/index.ts'
import { diskKind, parseDisk } from './kind.ts'

/** `disk add`. */
export const adopt = defineVerb({
  name: 'add',
  summary: 'add an unused disk to an existing pool',
  description:
    'The pool grows when its node next reconciles. To create a new pool, use pool create.',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: {
    pool: required(text('name', 'pool to extend, on the same node', { complete: 'pool' })),
    ...mutationFlags,
  },
  examples: ['disk add n1/sdd --pool fast --dry-run', 'disk add n1/sdd --pool fast'],
  async run({ args, flags: { dryRun, pool }, session }) {
    const client = await session.client()
    const request = { ...parseDisk(args.disk), pool, dryRun }
    const response = await client.call(DiskServiceService.adoptDisk, request)
    const disk = requireResponseField(response.disk, `disk "${args.disk}"`)
    const outcome = dryRun ? `would do this: ${response.action}` : response.action
    const json = AdoptDiskResponse.toJSON(response)
    await session.print(outcomeView(subjectOf(diskKind, disk), outcome, json))
  },
})
