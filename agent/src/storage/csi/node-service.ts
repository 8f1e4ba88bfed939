/**
 * The CSI Node service: stages, publishes, unpublishes and unstages volumes for the kubelet.
 * Started work finishes even if the call is cancelled, so no file system is left half created.
 */

import { mkdir, open, stat, statfs } from 'node:fs/promises'
import {
  type CsiVolumeAccess,
  NODE_SEGMENT,
  parseVolumeCapability,
  required,
  requiredName,
} from '@keelson/shared/csi'
import {
  type NodeService as Methods,
  NodeServiceCapability_RPC_Type as Rpc,
  VolumeUsage_Unit as Unit,
  type VolumeUsage,
} from '@keelson/shared/csi-api'
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import type { ServiceHandlers } from '@keelson/shared/grpc'
import type { ObservedReplica } from '@keelson/shared/model'
import { createKeyedQueue } from '@keelson/shared/runtime'
import { ifExists, wrapSystemErrors } from '../pools/index.ts'
import { createBlockWriters, requireNoGuest } from './block-writers.ts'
import {
  checkSectorSize,
  findMountAt,
  growFilesystem,
  isMounted,
  mount,
  prepareFilesystem,
  removeMountPoint,
  resolveMountPath,
  unmount,
} from './mounts.ts'
import { requireSharedMounts } from './propagation.ts'

/** A volume on this node. */
export type LocalVolume = Pick<ObservedReplica, 'devicePath' | 'message' | 'phase' | 'sizeBytes'>

export interface NodeServiceOptions {
  /** This node's name. */
  readonly node: string
  readonly runner: CommandRunner
  /** Where the service records which pods have a block volume. */
  readonly directory: string
  /** Finds a local volume by name; undefined if there is none. */
  readonly find: (name: string) => LocalVolume | undefined
}

const MAX_CONCURRENT_VOLUMES = 8

/**
 * Mounts a volume's file system at its staging path, which needs a Ready volume. If it is mounted
 * there already, only grows it to the size of the device, provided that it is Ready and writable.
 */
async function ensureStaged(
  runner: CommandRunner,
  name: string,
  volume: LocalVolume,
  path: string,
  access: Extract<CsiVolumeAccess, { readonly as: 'Directory' }>,
): Promise<void> {
  await requireSharedMounts(await requireCanonicalPath(path))

  const isStaged = await isMounted(
    requireKnownDevice(name, volume),
    await requireCanonicalPath(path),
  )
  if (!isStaged) {
    await stage(runner, requireReadyDevice(name, volume), await requireCanonicalPath(path), access)
  } else if (volume.phase === 'Ready' && !access.options.includes('ro')) {
    // The agent may have crashed between mounting and growing.
    await growFilesystem(runner, volume.devicePath, await requireCanonicalPath(path))
  }
}

/** Returns the canonical staging path. Throws unless the volume's device is mounted there. */
async function requireStaged(name: string, device: string, path: string): Promise<string> {
  const stagingPath = await requireCanonicalPath(path)
  if (!(await isMounted(device, stagingPath))) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `volume "${name}" is not staged at ${stagingPath} yet`,
    )
  }

  return stagingPath
}

/** The byte and inode usage of the file system at a mount point. */
async function readFilesystemUsage(mountPoint: string): Promise<VolumeUsage[]> {
  const { bavail, bfree, blocks, bsize, ffree, files } = await statfs(mountPoint)
  const bytes = { total: blocks, used: blocks - bfree, available: bavail }
  const inodes = { total: files, used: files - ffree, available: ffree }
  return [usageOf(Unit.BYTES, bytes, bsize), usageOf(Unit.INODES, inodes)]
}

/**
 * Creates the handlers of the CSI Node service. Calls that change a volume's mounts run one at a
 * time per volume, and are safe for the kubelet to repeat.
 */
export function createNodeService(options: NodeServiceOptions): ServiceHandlers<Methods> {
  const { node, runner } = options
  const { run: runExclusive } = createKeyedQueue(MAX_CONCURRENT_VOLUMES)
  const writers = createBlockWriters(options.directory)

  const requireVolume = (name: string): LocalVolume => {
    const volume = options.find(name)
    if (volume) return volume
    throw new KeelsonError('NOT_FOUND', `node "${node}" has no volume "${name}"`)
  }

  const capabilities = [Rpc.STAGE_UNSTAGE_VOLUME, Rpc.GET_VOLUME_STATS, Rpc.EXPAND_VOLUME]

  return {
    async nodeStageVolume({ stagingTargetPath, volumeCapability, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('staging_target_path', stagingTargetPath)
      const access = parseVolumeCapability(volumeCapability)
      await runExclusive(name, async () => {
        const volume = requireVolume(name)
        if (access.as === 'Device') {
          // A block volume needs no staging, but must be ready.
          requireReadyDevice(name, volume)
          return
        }

        await ensureStaged(runner, name, volume, path, access)
      })

      return {}
    },

    async nodeUnstageVolume({ stagingTargetPath, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('staging_target_path', stagingTargetPath)
      await runExclusive(name, async () => {
        // Refuse while a VM still writes to the device. A force-deleted VM keeps its hotplugged
        // disks open after their pod is gone.
        const device = options.find(name)?.devicePath
        if (device) await ifExists(requireNoGuest(device))

        const mountPoint = await resolveMountPath(path)
        if (mountPoint !== undefined) await unmount(runner, mountPoint)
      })

      return {}
    },

    async nodePublishVolume({ readonly, stagingTargetPath, targetPath, ...request }) {
      const name = requiredName('volume_id', request.volumeId)
      const target = required('target_path', targetPath)
      const access = parseVolumeCapability(request.volumeCapability)
      await runExclusive(name, async () => {
        const volume = requireVolume(name)
        await requireSharedMounts(await requireCanonicalPath(target))

        if (access.as === 'Device') {
          const device = requireReadyDevice(name, volume)
          const mountPoint = await requireCanonicalPath(target)
          const existingPublication = await findMountAt(mountPoint)
          if (existingPublication) return

          // Record the pod as a user of the device, or refuse it as a second writer of a VM's disk.
          const pod = request.volumeContext['csi.storage.k8s.io/pod.name'] ?? ''
          await writers.admit(device, mountPoint, pod, readonly)
          return publishDevice(runner, device, mountPoint)
        }

        const device = requireKnownDevice(name, volume)
        const requestedPath = required('staging_target_path', stagingTargetPath)
        const stagingPath = await requireStaged(name, device, requestedPath)

        await publishDirectory(
          runner,
          device,
          stagingPath,
          await requireCanonicalPath(target),
          readonly,
        )
      })

      return {}
    },

    async nodeUnpublishVolume({ targetPath, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const target = required('target_path', targetPath)
      await runExclusive(name, async () => {
        const mountPoint = await resolveMountPath(target)
        if (mountPoint === undefined) return

        await unmount(runner, mountPoint)
        await writers.forget(mountPoint)
        await removeMountPoint(mountPoint)
      })

      return {}
    },

    async nodeGetVolumeStats({ volumeId, volumePath }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('volume_path', volumePath)
      const { sizeBytes } = requireVolume(name)
      const mountPoint = await mountPointAt(path)
      // Only the consumer of a block device knows how much of it is used.
      if ((await stat(mountPoint)).isBlockDevice()) {
        return { usage: [usageOf(Unit.BYTES, { total: sizeBytes, used: 0, available: 0 })] }
      }

      return { usage: await readFilesystemUsage(mountPoint) }
    },

    async nodeExpandVolume({ capacityRange, volumeId, volumePath }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('volume_path', volumePath)
      const volume = requireVolume(name)
      const mountPoint = await mountPointAt(path)
      if (volume.sizeBytes < (capacityRange?.requiredBytes ?? 0)) {
        throw new KeelsonError(
          'UNAVAILABLE',
          `volume "${name}" has not grown on node "${node}" yet`,
        )
      }

      // A block volume has no file system to grow.
      if (!(await stat(mountPoint)).isBlockDevice()) {
        await runExclusive(name, () =>
          growFilesystem(runner, requireReadyDevice(name, volume), mountPoint),
        )
      }

      return { capacityBytes: BigInt(volume.sizeBytes) }
    },

    nodeGetCapabilities: async () => ({
      capabilities: capabilities.map((type) => ({ type: { $case: 'rpc', value: { type } } })),
    }),

    nodeGetInfo: async () => ({
      nodeId: node,
      // In CSI, 0 means that the plugin sets no limit.
      maxVolumesPerNode: 0n,
      accessibleTopology: { segments: { [NODE_SEGMENT]: node } },
    }),
  }
}

/** The device path of a Ready volume. Throws FAILED_PRECONDITION otherwise. */
function requireReadyDevice(name: string, { devicePath, message, phase }: LocalVolume): string {
  if (phase === 'Ready' && devicePath !== '') return devicePath

  const status = message === '' ? phase : `${phase}: ${message}`
  throw new KeelsonError('FAILED_PRECONDITION', `volume "${name}" is ${status}`)
}

/**
 * The volume's device path, even if the volume is not Ready; throws if there is no path. A mounted
 * volume can stop being Ready, and the kubelet's repeated calls for it must still succeed.
 */
function requireKnownDevice(name: string, volume: LocalVolume): string {
  return volume.devicePath || requireReadyDevice(name, volume)
}

/**
 * Mounts a volume at its staging path, which all pods on the node share. Formats a blank device
 * first, and grows a writable file system to the size of the device.
 */
async function stage(
  runner: CommandRunner,
  device: string,
  mountPoint: string,
  access: Extract<CsiVolumeAccess, { readonly as: 'Directory' }>,
): Promise<void> {
  const filesystem = await prepareFilesystem(runner, device, access.filesystem)
  // A restored snapshot has the same file system UUID as its source volume, and without `nouuid`
  // XFS refuses to mount both.
  const options = filesystem === 'xfs' ? [...access.options, 'nouuid'] : access.options
  const flags = options.length > 0 ? ['-o', options.join(',')] : []
  await mount(runner, ['-t', filesystem, ...flags, device, mountPoint]).catch(
    async (error: unknown) => {
      // Throws a clearer error if the sector size is the cause.
      await checkSectorSize(runner, device)
      throw error
    },
  )

  if (options.includes('ro')) return

  // The file system may come from a smaller volume's snapshot. Staging fails if it cannot grow.
  await growFilesystem(runner, device, mountPoint).catch(async (error: unknown) => {
    await unmount(runner, mountPoint)
    throw error
  })
}

/** Bind-mounts the staged file system at a pod's mount point, unless it is mounted already. */
async function publishDirectory(
  runner: CommandRunner,
  device: string,
  stagingPath: string,
  mountPoint: string,
  isReadonly: boolean,
): Promise<void> {
  await wrapSystemErrors(`make ${mountPoint}`, () =>
    mkdir(mountPoint, { recursive: true, mode: 0o750 }),
  )

  if (!(await isMounted(device, mountPoint))) {
    await mount(runner, ['--bind', stagingPath, mountPoint])
  }

  // This is a separate step, so that a retry also fixes a mount that was left writable.
  if (isReadonly) await mount(runner, ['-o', 'remount,bind,ro', mountPoint])
}

/** Bind-mounts the block device onto a file at the pod's target path. */
async function publishDevice(
  runner: CommandRunner,
  device: string,
  mountPoint: string,
): Promise<void> {
  const handle = await wrapSystemErrors(`make ${mountPoint}`, () => open(mountPoint, 'a', 0o600))
  await handle.close()
  await mount(runner, ['--bind', device, mountPoint])
}

/** The path as the mount table lists it. Throws FAILED_PRECONDITION if its parent is missing. */
async function requireCanonicalPath(path: string): Promise<string> {
  const mountPoint = await resolveMountPath(path)
  if (mountPoint !== undefined) return mountPoint
  throw new KeelsonError('FAILED_PRECONDITION', `there is no directory for ${path}`)
}

/** The canonical form of `path`. Throws NOT_FOUND if nothing is mounted there. */
async function mountPointAt(path: string): Promise<string> {
  const mountPoint = await resolveMountPath(path)
  if (mountPoint !== undefined && (await ifExists(findMountAt(mountPoint)))) return mountPoint
  throw new KeelsonError('NOT_FOUND', `no volume is mounted at ${path}`)
}

/** Builds a CSI usage entry. Each count is multiplied by `scale`, such as the block size. */
function usageOf(
  unit: VolumeUsage['unit'],
  counts: { readonly total: number; readonly used: number; readonly available: number },
  scale = 1,
): VolumeUsage {
  const scaled = (count: number) => BigInt(count * scale)
  const { available, total, used } = counts
  return { unit, available: scaled(available), total: scaled(total), used: scaled(used) }
}
