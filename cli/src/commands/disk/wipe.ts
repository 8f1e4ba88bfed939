/** `keelson disk wipe`: wipe the partitions and signatures of an unused disk. */
import { DiskServiceService, WipeDiskResponse } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { usageError } from '../../errors/index.ts'
import { outcomeView, requireResponseField, subjectOf } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, toggle } from '../../verb/index.ts'
import { diskKind, parseDisk } from './kind.ts'
import { waitForTask } from './task.ts'

/** `disk wipe`. */
export const wipe = defineVerb({
  name: 'wipe',
  summary: 'wipe the partitions and signatures of an unused disk',
  description:
    'Prepares the disk for use in a pool. Fails if the disk is mounted, in use, part of a pool ' +
    'or a system disk. This is not a secure erase: the data is not overwritten.',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  flags: { ...mutationFlags, yes: toggle('skip the confirmation prompt') },
  examples: ['disk wipe n1/sdc --dry-run', 'disk wipe n1/sdc', 'disk wipe n1/sdc --yes'],
  async run({ args, flags: { dryRun, yes }, session }) {
    const client = await session.client()
    const asked = parseDisk(args.disk)
    const tried = await client.call(DiskServiceService.wipeDisk, { ...asked, dryRun: true })
    const disk = requireResponseField(tried.disk, `disk "${args.disk}"`)
    const subject = subjectOf(diskKind, disk)
    const { model = '', serial = '', signature = '', uid = '' } = disk.disk ?? {}
    const loss = `${signature || 'its contents'} (${model} ${serial})`
    const json = WipeDiskResponse.toJSON(tried)
    if (dryRun) return session.print(outcomeView(subject, `would lose ${loss}`, json))
    if (!yes) await confirm(session.terminal.ask, diskKind.id(disk), loss)

    // By its uid: kernel names may have changed while the person was thinking.
    const request = { node: asked.node, disk: uid, dryRun: false }
    const response = await client.call(DiskServiceService.wipeDisk, request)
    await waitForTask(session, asked.node, response.task, 'wiping the disk')
    await session.print(outcomeView(subject, 'is empty', WipeDiskResponse.toJSON(response)))
  },
})

async function confirm(
  ask: ((question: string) => Promise<string | undefined>) | undefined,
  name: string,
  loss: string,
): Promise<void> {
  if (!ask) {
    throw usageError(
      "wiping destroys the disk's data and there is no terminal to confirm on; pass --yes",
      "use --dry-run first to see the disk's contents",
    )
  }

  const answer = await ask(
    `${name} will lose ${loss}.\nType the disk's name (${name}) to continue: `,
  )
  if (answer?.trim() !== name) {
    throw new KeelsonError('CANCELLED', 'not confirmed: nothing was changed')
  }
}
