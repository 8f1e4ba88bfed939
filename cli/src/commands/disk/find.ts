/** Lists physical disks through the API, and resolves a disk argument. */
import { type Disk, DiskServiceService } from '@keelson/shared/api'
import { KeelsonError } from '@keelson/shared/errors'
import { type Client, listEvery } from '../../client/index.ts'
import type { parseDisk } from './kind.ts'

/** All disks, or those of one node. */
export function allDisks(client: Pick<Client, 'call'>, node: string): Promise<Disk[]> {
  return listEvery(client, DiskServiceService.listDisks, { node }, ({ disks }) => disks)
}

/** Resolves a disk reference; throws NOT_FOUND with a list of the node's disks. */
export async function findDisk(
  client: Pick<Client, 'call'>,
  { disk: name, node }: ReturnType<typeof parseDisk>,
): Promise<Disk> {
  const disks = await allDisks(client, node)
  const found = disks.find(({ disk }) => {
    const { kernelName = '', links = [], serial, uid, wwid } = disk ?? {}
    return [kernelName, `/dev/${kernelName}`, ...links, serial, uid, wwid].includes(name)
  })
  if (found) return found

  const names = disks.map(({ disk }) => disk?.kernelName).join(', ')
  throw new KeelsonError('NOT_FOUND', `node "${node}" has no disk "${name}"`, {
    details: [`its disks: ${names || 'none'}`],
  })
}
