/** What works, according to the simulated kernels and guests. */
import { contentUidOf, isDiskful, storageNameOf, type Volume } from '@keelson/shared/model'
import { nodesWithAllWrites } from '../copies.ts'
import { findDevice, volumesOn } from '../devices.ts'
import type { SimulatedHost } from '../host.ts'
import type { Run } from '../overlapping/run.ts'

/** Whether no node could write to the volume, even if it were attached there. */
export function isUnavailable({ world }: Run, volume: Volume): boolean {
  const uid = contentUidOf(volume)

  return !world.hosts.some((host) => {
    const resource = host.replicated.list().find((one) => one.uid === uid)
    if (resource?.disk === 'UpToDate' && resource.quorum !== false) return true

    // A replica without quorum can be granted a sole copy, if the coordinator reaches its node.
    const mayGetGrant = resource && host.isConnected()
    if (mayGetGrant && nodesWithAllWrites(world, volume).includes(host.name)) return true

    // After a cluster restore, the device of this name may belong to a volume without a record.
    const device = findDevice(host, storageNameOf(volume))
    return device?.uid === uid && device.isWritable() && (!resource || resource.quorum)
  })
}

/** Whether a subject of an urgent finding works, and its nodes are able to say so. */
export function isHealthy(run: Run, subject: string): boolean {
  const [kind, name = ''] = subject.split('/')
  const isSound = (node: string): boolean =>
    run.world.hosts.some((host) => host.name === node && isSoundHost(host))

  switch (kind) {
    case 'node':
    case 'pool':
      return isSound(name)
    case 'vm':
      return run.isWriting(name) && run.guestsOf(name).every(isSound)
    case 'volume': {
      const volume = run.world.state()!.volumes.get(name)!
      const nodes = volume.status.replicas.map(({ node }) => node)
      return (
        nodes.every(isSound) &&
        hasEveryCopy(run, volume) &&
        !isUnavailable(run, volume) &&
        isConnected(run, volume)
      )
    }
    default:
      return false
  }
}

function isSoundHost(host: SimulatedHost): boolean {
  return host.isConnected() && host.diskFaults === 0 && !host.isPoolFull
}

/** After a restore of the cluster state, the data may be elsewhere than its record says. */
function hasEveryCopy({ host }: Run, volume: Volume): boolean {
  return volume.status.replicas
    .filter((replica) => isDiskful(replica) && replica.phase !== 'Deleting')
    .every(({ node }) => volumesOn(host(node)).some(({ uid }) => uid === contentUidOf(volume)))
}

function isConnected({ world }: Run, volume: Volume): boolean {
  return world.hosts
    .flatMap(({ replicated }) => replicated.list())
    .filter(({ uid }) => uid === contentUidOf(volume))
    .every(({ peers }) => peers.every(({ replication }) => replication === 'Established'))
}
