/** Staging, publishing and expanding with real loop devices and mounts. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { constants, mkdir, mkdtemp, open, rm, rmdir, statfs } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import {
  VolumeCapability_AccessMode_Mode as Mode,
  NodeExpandVolumeRequest,
  NodePublishVolumeRequest,
  NodeStageVolumeRequest,
} from '@keelson/shared/csi-api'
import { type CommandRunner, createLocalRunner } from '@keelson/shared/exec'
import { afterEach, beforeEach, expect, it } from 'vitest'
import { runnerWithHook, runTool } from '../pools/file/testing.ts'
import { unmount } from './mounts.ts'
import { createNodeService } from './node-service.ts'

const MIB = 2 ** 20
const local = createLocalRunner()
let directory: string
let place: string
let device: string

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-csi-'))
  place = join(directory, 'staging')
  await mkdir(place)
  await runTool('truncate', '--size', '640M', join(directory, 'image'))
  device = await runTool('losetup', '--find', '--show', join(directory, 'image'))
})
afterEach(async () => {
  await unmount(local, place)
  await runTool('losetup', '--detach', device)
  await rm(directory, { recursive: true })
})

function service(runner: CommandRunner = local): ReturnType<typeof createNodeService> {
  const volume = { devicePath: device, message: '', phase: 'Ready', sizeBytes: 640 * MIB } as const
  return createNodeService({
    node: 'n1',
    directory: join(directory, 'pods'),
    runner,
    find: () => volume,
  })
}

async function stage(runner?: CommandRunner): Promise<void> {
  const request = NodeStageVolumeRequest.fromPartial({
    volumeId: 'data',
    stagingTargetPath: place,
    volumeCapability: {
      accessType: { $case: 'mount', value: { fsType: 'xfs' } },
      accessMode: { mode: Mode.SINGLE_NODE_WRITER },
    },
  })

  await service(runner).nodeStageVolume!(request, undefined as never)
}

const makeSmallXfs = (): Promise<string> => runTool('mkfs.xfs', '-q', '-d', 'size=320m', device)
const mountedMiB = (): Promise<number> =>
  statfs(place).then(({ blocks, bsize }) => (blocks * bsize) / MIB)

/** Each call has a new service, as after a restart of the agent. */
async function startPod(pod: string, readonly = false): Promise<AsyncDisposable> {
  const request = NodePublishVolumeRequest.fromPartial({
    readonly,
    volumeId: 'data',
    targetPath: join(directory, pod),
    volumeContext: { 'csi.storage.k8s.io/pod.name': pod },
    volumeCapability: {
      accessType: { $case: 'block', value: {} },
      accessMode: { mode: Mode.MULTI_NODE_MULTI_WRITER },
    },
  })

  await service().nodePublishVolume!(request, undefined as never)
  return { [Symbol.asyncDispose]: () => unmount(local, request.targetPath) }
}

async function publishDevice(pod: string, readonly = false): Promise<string> {
  await using _ = await startPod(pod, readonly)
  return await runTool('stat', '--format=%F', join(directory, pod))
}

/** Opens the device through a node of its own, as in a pod. Only qcow2 makes qemu-io exclusive. */
async function openInQemu(...flags: string[]): Promise<AsyncDisposable> {
  await runTool('qemu-img', 'create', '-f', 'qcow2', device, '1M')
  await runTool('mount', '-t', 'tmpfs', 'none', place)
  await runTool('cp', '-a', device, join(place, 'disk'))

  const qemu = spawn('qemu-io', [...flags, join(place, 'disk')])
  await once(qemu.stdout, 'data')
  return {
    async [Symbol.asyncDispose]() {
      qemu.stdin.end()
      await once(qemu, 'exit')
    },
  }
}

it("refuses to publish a running VM's disk to a second writer", async () => {
  {
    await using _ = await openInQemu('-fqcow2')
    await expect(publishDevice('virt-launcher-b')).rejects.toThrow('still writes to the volume')
    expect(await publishDevice('reader', true)).toBe('block special file')
    await expect(publishDevice('hp-volume-a')).rejects.toThrow('still writes to the volume')

    const request = { volumeId: 'data', stagingTargetPath: join(directory, 'block') }
    const unstaging = service().nodeUnstageVolume!(request, undefined as never)
    await expect(unstaging).rejects.toThrow('still writes to the volume')
  }

  expect(await publishDevice('virt-launcher-b')).toBe('block special file')
})

it("publishes a running VM's hotplugged disk to the new pod when KubeVirt replaces the hotplug pod", async () => {
  await using _pod = await startPod('hp-volume-a')
  await using _qemu = await openInQemu('-fqcow2')

  expect(await publishDevice('hp-volume-b')).toBe('block special file')
  await expect(publishDevice('virt-launcher-b')).rejects.toThrow('still writes to the volume')
})

it.each([
  ['writer', 'virt-launcher-a'],
  ['writer', 'hp-volume-a'],
  ['virt-launcher-a', 'writer'],
])(
  'while pod %s can write to a block volume, refuses to publish the volume to pod %s',
  async (first, second) => {
    {
      await using _ = await startPod(first)
      await expect(publishDevice(second)).rejects.toThrow(`pod ${first} can still write`)
    }

    await using _reader = await startPod(first, true)
    expect(await publishDevice(second)).toBe('block special file')
  },
)

it('lets two ordinary pods share a block volume', async () => {
  await using _ = await startPod('first')
  expect(await publishDevice('second')).toBe('block special file')
})

it.each([
  ['shares', ['-fraw']],
  ['only reads', ['-fqcow2', '-r']],
])('publishes a block volume to a second VM if the running VM %s the disk', async (_, flags) => {
  await using _qemu = await openInQemu(...flags)
  expect(await publishDevice('virt-launcher-b')).toBe('block special file')
})

it('fails every attempt to stage a volume for as long as its file system cannot be grown', async () => {
  await makeSmallXfs()
  const failing = runnerWithHook('xfs_growfs', () => Promise.reject(new Error('cannot grow')))
  await expect(stage(failing)).rejects.toThrow('cannot grow')
  await expect(stage(failing)).rejects.toThrow('cannot grow')
  await stage()
  expect(await mountedMiB()).toBeGreaterThan(500)
})

it('staging grows a file system that an agent crash left mounted but not yet grown', async () => {
  await makeSmallXfs()
  await runTool('mount', device, place)
  await stage()
  expect(await mountedMiB()).toBeGreaterThan(500)
})

it('NodeExpandVolume fails with UNAVAILABLE while the device is smaller than the requested size', async () => {
  await stage()
  const request = NodeExpandVolumeRequest.fromPartial({
    volumeId: 'data',
    volumePath: place,
    capacityRange: { requiredBytes: BigInt(1024 * MIB) },
  })

  const expanding = service().nodeExpandVolume!(request, undefined as never)
  await expect(expanding).rejects.toMatchObject({ code: 'UNAVAILABLE' })
})

it('on a disk with 4 KiB sectors, mounts a file system that Keelson created, but rejects XFS made for 512-byte sectors', async () => {
  async function setSectorSize(bytes: number) {
    // A mount namespace that another program created meanwhile keeps its copy of the mount,
    // until the mount point is removed.
    await rmdir(place)
    await mkdir(place)

    const claim = async () => (await open(device, constants.O_RDONLY | constants.O_EXCL)).close()
    await expect.poll(claim).toBeUndefined()
    await runTool('losetup', '--sector-size', String(bytes), device)
  }

  await stage()
  await unmount(local, place)
  await setSectorSize(4096)
  await stage()
  await unmount(local, place)
  await setSectorSize(512)
  await runTool('mkfs.xfs', '-q', '-f', '-s', 'size=512', device)
  await setSectorSize(4096)
  await expect(stage()).rejects.toThrow('needs sectors of at most 512 bytes')
})
