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

/** What the service works with. */
export interface NodeServiceOptions {
  /** This node's name. */
  readonly node: string
  readonly runner: CommandRunner
  /** Where the service records which pods have a block volume. */
  readonly directory: string
  /** Finds a local volume by name; undefined if there is none. */
  readonly find: (name: string) => LocalVolume | undefined
}

/** Volumes worked on at once. */
const AT_ONCE = 8

export function createNodeService(options: NodeServiceOptions): ServiceHandlers<Methods> {
  const { node, runner } = options
  const { run } = createKeyedQueue(AT_ONCE)
  const writers = createBlockWriters(options.directory)

  const find = (name: string): LocalVolume => {
    const volume = options.find(name)
    if (volume) return volume
    throw new KeelsonError('NOT_FOUND', `node "${node}" has no volume "${name}"`)
  }

  const capabilities = [Rpc.STAGE_UNSTAGE_VOLUME, Rpc.GET_VOLUME_STATS, Rpc.EXPAND_VOLUME]

  return {
    async nodeStageVolume({ stagingTargetPath, volumeCapability, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('staging_target_path', stagingTargetPath)
      const use = parseVolumeCapability(volumeCapability)
      await run(name, async () => {
        const volume = find(name)
        if (use.as !== 'Device') await requireSharedMounts(await existing(path))

        if (use.as === 'Device') {
          deviceOf(name, volume)
        } else if (!(await isMounted(knownDeviceOf(name, volume), await existing(path)))) {
          await stage(runner, deviceOf(name, volume), await existing(path), use)
        }
        // The agent may have crashed between mounting and growing.
        else if (volume.phase === 'Ready' && !use.options.includes('ro')) {
          await growFilesystem(runner, volume.devicePath, await existing(path))
        }
      })

      return {}
    },

    async nodeUnstageVolume({ stagingTargetPath, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('staging_target_path', stagingTargetPath)
      await run(name, async () => {
        // A force-deleted guest keeps its hotplugged disks open after their pod is gone.
        const device = options.find(name)?.devicePath
        if (device) await ifExists(requireNoGuest(device))

        const place = await resolveMountPath(path)
        if (place !== undefined) await unmount(runner, place)
      })

      return {}
    },

    async nodePublishVolume({ readonly, stagingTargetPath, targetPath, ...request }) {
      const name = requiredName('volume_id', request.volumeId)
      const target = required('target_path', targetPath)
      const use = parseVolumeCapability(request.volumeCapability)
      await run(name, async () => {
        const volume = find(name)
        await requireSharedMounts(await existing(target))

        if (use.as === 'Device') {
          const device = deviceOf(name, volume)
          const place = await existing(target)
          if (await findMountAt(place)) return

          const pod = request.volumeContext['csi.storage.k8s.io/pod.name'] ?? ''
          await writers.admit(device, place, pod, readonly)
          return showDevice(runner, device, place)
        }

        const device = knownDeviceOf(name, volume)
        const staged = await existing(required('staging_target_path', stagingTargetPath))
        if (!(await isMounted(device, staged))) {
          throw new KeelsonError(
            'FAILED_PRECONDITION',
            `volume "${name}" is not staged at ${staged} yet`,
          )
        }

        await showDirectory(runner, device, staged, await existing(target), readonly)
      })

      return {}
    },

    async nodeUnpublishVolume({ targetPath, volumeId }) {
      const name = requiredName('volume_id', volumeId)
      const target = required('target_path', targetPath)
      await run(name, async () => {
        const place = await resolveMountPath(target)
        if (place === undefined) return

        await unmount(runner, place)
        await writers.forget(place)
        await removeMountPoint(place)
      })

      return {}
    },

    async nodeGetVolumeStats({ volumeId, volumePath }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('volume_path', volumePath)
      const { sizeBytes } = find(name)
      const place = await mountPointAt(path)
      // Only the consumer of a block device knows how much of it is used.
      if ((await stat(place)).isBlockDevice()) {
        return { usage: [usageOf(Unit.BYTES, { total: sizeBytes, used: 0, available: 0 })] }
      }

      const { bavail, bfree, blocks, bsize, ffree, files } = await statfs(place)
      const bytes = { total: blocks, used: blocks - bfree, available: bavail }
      const inodes = { total: files, used: files - ffree, available: ffree }
      return { usage: [usageOf(Unit.BYTES, bytes, bsize), usageOf(Unit.INODES, inodes)] }
    },

    async nodeExpandVolume({ capacityRange, volumeId, volumePath }) {
      const name = requiredName('volume_id', volumeId)
      const path = required('volume_path', volumePath)
      const volume = find(name)
      const place = await mountPointAt(path)
      if (volume.sizeBytes < (capacityRange?.requiredBytes ?? 0)) {
        throw new KeelsonError(
          'UNAVAILABLE',
          `volume "${name}" has not grown on node "${node}" yet`,
        )
      }

      if (!(await stat(place)).isBlockDevice()) {
        await run(name, () => growFilesystem(runner, deviceOf(name, volume), place))
      }

      return { capacityBytes: BigInt(volume.sizeBytes) }
    },

    nodeGetCapabilities: async () => ({
      capabilities: capabilities.map((type) => ({ type: { $case: 'rpc', value: { type } } })),
    }),

    nodeGetInfo: async () => ({
      nodeId: node,
      maxVolumesPerNode: 0n,
      accessibleTopology: { segments: { [NODE_SEGMENT]: node } },
    }),
  }
}

/** Path of a volume's device; FAILED_PRECONDITION while it has none. */
function deviceOf(name: string, { devicePath, message, phase }: LocalVolume): string {
  if (phase === 'Ready' && devicePath !== '') return devicePath

  const why = message === '' ? phase : `${phase}: ${message}`
  throw new KeelsonError('FAILED_PRECONDITION', `volume "${name}" is ${why}`)
}

/** The same, also of one that is in trouble: what is mounted stays so, and is asked for again. */
function knownDeviceOf(name: string, volume: LocalVolume): string {
  return volume.devicePath || deviceOf(name, volume)
}

/** Mounts a volume for all pods on the node. */
async function stage(
  runner: CommandRunner,
  device: string,
  place: string,
  use: Extract<CsiVolumeAccess, { readonly as: 'Directory' }>,
): Promise<void> {
  const filesystem = await prepareFilesystem(runner, device, use.filesystem)
  // A restored snapshot has the UUID of its volume, and XFS mounts only one of them.
  const options = filesystem === 'xfs' ? [...use.options, 'nouuid'] : use.options
  const flags = options.length > 0 ? ['-o', options.join(',')] : []
  await mount(runner, ['-t', filesystem, ...flags, device, place]).catch(async (error: unknown) => {
    await checkSectorSize(runner, device)
    throw error
  })

  if (options.includes('ro')) return

  // It may have been restored from a smaller volume. If it cannot grow, it is not staged.
  await growFilesystem(runner, device, place).catch(async (error: unknown) => {
    await unmount(runner, place)
    throw error
  })
}

async function showDirectory(
  runner: CommandRunner,
  device: string,
  staged: string,
  place: string,
  isReadonly: boolean,
): Promise<void> {
  await wrapSystemErrors(`make ${place}`, () => mkdir(place, { recursive: true, mode: 0o750 }))
  if (!(await isMounted(device, place))) await mount(runner, ['--bind', staged, place])
  if (isReadonly) await mount(runner, ['-o', 'remount,bind,ro', place])
}

/** The pod gets the device as a file of its own. */
async function showDevice(runner: CommandRunner, device: string, place: string): Promise<void> {
  const handle = await wrapSystemErrors(`make ${place}`, () => open(place, 'a', 0o600))
  await handle.close()
  await mount(runner, ['--bind', device, place])
}

async function existing(path: string): Promise<string> {
  const place = await resolveMountPath(path)
  if (place !== undefined) return place
  throw new KeelsonError('FAILED_PRECONDITION', `there is no directory for ${path}`)
}

async function mountPointAt(path: string): Promise<string> {
  const place = await resolveMountPath(path)
  if (place !== undefined && (await ifExists(findMountAt(place)))) return place
  throw new KeelsonError('NOT_FOUND', `no volume is mounted at ${path}`)
}

function usageOf(
  unit: VolumeUsage['unit'],
  counts: { readonly total: number; readonly used: number; readonly available: number },
  scale = 1,
): VolumeUsage {
  const scaled = (count: number) => BigInt(count * scale)
  const { available, total, used } = counts
  return { unit, available: scaled(available), total: scaled(total), used: scaled(used) }
}
