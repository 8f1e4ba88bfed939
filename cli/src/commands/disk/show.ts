/** `keelson disk show`: show a disk and whether it is safe to remove. */
import { Disk } from '@keelson/shared/api'
import { detailView } from '../../resource/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'
import { findDisk } from './find.ts'
import { diskKind, parseDisk } from './kind.ts'

/** `disk show`. */
export const show = defineVerb({
  name: 'show',
  aliases: ['describe'],
  summary: 'show a disk and whether it is safe to remove',
  args: { disk: argument('disk as node/disk, such as n1/sdb', 'disk') },
  examples: ['disk show n1/sdb', 'disk show n1/S64HNE0R500123 -o json'],
  async run({ args, session }) {
    const disk = await findDisk(await session.client(), parseDisk(args.disk))
    await session.print(detailView(diskKind, disk, { disk: Disk.toJSON(disk) }))
  },
})
