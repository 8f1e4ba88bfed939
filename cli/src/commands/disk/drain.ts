/** `keelson disk drain` and `restore`: evacuate the pool on a disk, or return it to service. */
import { DiskServiceService, DrainDiskResponse, RestoreDiskResponse } from '@keelson/shared/api'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, waitFlags, wholeNumber } from '../../verb/index.ts'
import { drainView, finishDrain } from '../drain-view.ts'
import { parseDisk } from './kind.ts'

/** `disk drain`. */
export const drain = defineVerb({
  name: 'drain',
  summary: 'evacuate the pool that uses a disk',
  description:
    "Each replica is recreated and synchronized elsewhere before it is removed. The node's " +
    'other pools are not affected. Failing disks are drained automatically, unless disabled ' +
    'with cluster settings set replication.evacuate-failing-disks=off. Use disk resume to end the ' +
    'drain.',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: {
    concurrency: wholeNumber('count', 'maximum concurrent moves (default: 2)', [1, 64]),
    ...mutationFlags,
    ...waitFlags,
  },
  examples: ['disk drain n1/sdb --dry-run', 'disk drain n1/sdb --timeout 4h'],
  async run({ args, flags: { concurrency = 0, dryRun, wait }, session }) {
    const client = await session.client()
    const asked = parseDisk(args.disk)
    const request = { ...asked, concurrency, dryRun }
    const response = await client.call(DiskServiceService.drainDisk, request)
    const subject = `pool/${asked.node}/${response.pool}`
    const json = DrainDiskResponse.toJSON(response)
    await session.print(drainView(subject, response, json, dryRun))
    await finishDrain(session, subject, response, wait && !dryRun)
  },
})

/** `disk resume`. */
export const restore = defineVerb({
  name: 'resume',
  summary: 'end a disk drain and allow new volumes in its pool',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: mutationFlags,
  examples: ['disk resume n1/sdb'],
  async run({ args, flags: { dryRun }, session }) {
    const client = await session.client()
    const request = { ...parseDisk(args.disk), dryRun }
    const json = RestoreDiskResponse.toJSON(
      await client.call(DiskServiceService.restoreDisk, request),
    )

    const outcome = dryRun ? 'would be used again' : 'is used again'
    await session.print(outcomeView(`disk/${args.disk}`, outcome, json))
  },
})
