/** The class with remote access, and the check that no other volume gets a diskless primary. */
import type { Admission, Command } from '@keelson/coordinator/kinds'
import type { StorageClass, Volume } from '@keelson/shared/model'
import { createClassCommand } from '../../coordinator/src/kinds/storage/class/fixture.ts'
import { committedVolume, readCommitted } from './committed.ts'
import type { World } from './world.ts'

/** The class whose volumes may have diskless writers. */
export const REMOTE_CLASS = 'remote'

/** Creates that class. */
export function remoteClassCommand(admission: Admission): Command {
  return createClassCommand(
    admission,
    'user/sim',
    { name: REMOTE_CLASS, labels: {}, dryRun: false },
    {
      replicas: 2,
      pool: '',
      poolKinds: [],
      poolSelector: '',
      failureDomain: '',
      failureDomainMode: 'PreferDifferent',
      access: 'Remote',
    },
  )
}

/** The class for a new volume of a random run: mostly none, which means local access. */
export function drawClass({ rng }: World): string {
  return rng.next() < 0.35 ? REMOTE_CLASS : ''
}

/** Whether the stored class of the volume allows diskless writers. */
export function isInRemoteClass({ disk }: World, { spec }: Volume): boolean {
  return readCommitted<StorageClass>(disk, `class/${spec.storageClass}`)?.spec.access === 'Remote'
}

/** Starts the check. A primary may outlive its disk, or its class's consent, but not begin so. */
export function watchLocalAccess(world: World): void {
  world.replication.onPromotion((node, uid, hasDisk) => {
    const volume = hasDisk ? undefined : committedVolume(world.disk, uid)
    if (!volume || isInRemoteClass(world, volume)) return

    world.report(`diskless primary: ${volume.meta.name} has local access, but no disk on ${node}`)
  })
}
