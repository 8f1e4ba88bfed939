/** Lists the disks of a Talos node, without the rest of a hardware report. */
import type { PhysicalDisk } from '@keelson/shared/model'
import { RESOURCES, type ResourceName } from './client.ts'
import type { TalosConnection, TalosResource } from './connection.ts'
import { diskFacts } from './disks.ts'

/** The node's disks. This also works in maintenance mode. */
export async function readDisks(talos: TalosConnection): Promise<readonly PhysicalDisk[]> {
  const lists = new Map<ResourceName, readonly TalosResource[]>()
  for (const name of ['disks', 'volumes', 'systemDisk'] as const) {
    const [namespace, type] = RESOURCES[name]
    lists.set(name, await talos.list(namespace, type))
  }

  return diskFacts({ list: (name) => lists.get(name) ?? [], gap: () => undefined }).disks
}
