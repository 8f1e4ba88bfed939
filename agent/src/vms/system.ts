/** The VM driver's access to devices, files and processes. The simulation replaces it. */
import { constants } from 'node:fs'
import { mkdir, open, rm } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { findTool } from '@keelson/shared/exec'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { openBlockDevice } from '../storage/transfer/index.ts'
import { seedPath, writeSeed } from './cloud-init/index.ts'
import type { CopyServers } from './copy-servers.ts'
import { removeStaleNode } from './device-node.ts'
import { createCopyServers } from './disk-copy/servers.ts'
import { linkDisplay } from './display-link.ts'
import { setOomScore } from './oom.ts'
import type { VmPlanInput } from './plan-context.ts'
import { findKernelBridges } from './ports.ts'
import { findQemuProcess, isVmProcess } from './process.ts'
import { readBootId } from './records.ts'
import type { DiskSpec } from './spec.ts'
import { readSizes, whyDiskUnusable } from './volumes.ts'
import { createFencingHost, type FencingHost, LEASE_FILE } from './watchdog/index.ts'

type Disk = Pick<DiskSpec, 'isReadOnly' | 'seed' | 'volume'>

/** The operating system of a node, as the VM driver uses it. */
export interface VmSystem {
  bootId(): Promise<string>
  hasTool(name: string): Promise<boolean>
  kernelBridges(interfaces: readonly InterfaceSpec[]): Promise<ReadonlySet<string>>

  /** The sizes in bytes of the volumes that have a device, by name. */
  volumeSizes(volumes: readonly string[]): Promise<ReadonlyMap<string, number>>
  whyDiskUnusable(disk: Disk): Promise<string | undefined>
  /** Throws UNAVAILABLE until a migrating guest can open the disk on this node. */
  prepareIncomingDisk(disk: Disk): Promise<void>
  readonly openDevice: typeof openBlockDevice
  removeStaleNode(uid: string, link: string): Promise<void>
  removeSeed(uid: string): Promise<void>
  /** Absent in the simulation, which makes only full copies. */
  readonly copyServers?: CopyServers

  createConsoleDirectory(): Promise<void>
  linkDisplay(input: VmPlanInput): Promise<void>

  /** The PID of the VM's QEMU process, if it has one. */
  findProcess(uid: string): Promise<number | undefined>
  isProcess(uid: string, pid: number): Promise<boolean>
  readonly fencing: FencingHost
  setOomScore(pid: number, score: number): Promise<void>
}

/** Where a node keeps the files that concern VMs. */
export interface VmDirectories {
  readonly sysroot: string
  readonly deviceDirectory: string
  readonly runDirectory: string
}

/** Gives the VM driver access to the devices, files and processes of a real node. */
export function openVmSystem({ deviceDirectory, runDirectory, sysroot }: VmDirectories): VmSystem {
  return {
    bootId: () => readBootId(sysroot),
    hasTool: async (name) => (await findTool(name)) !== undefined,
    kernelBridges: (interfaces) => findKernelBridges(interfaces, sysroot),

    volumeSizes: (volumes) => readSizes(volumes, { deviceDirectory, sysroot }),
    whyDiskUnusable: (disk) => whyDiskUnusable(disk, deviceDirectory),
    async prepareIncomingDisk({ isReadOnly, seed, volume }) {
      if (seed) await writeSeed(seedPath(deviceDirectory, seed.name), seed.files)

      // Open and close the device, only to test that it is accessible.
      const mode = isReadOnly ? constants.O_RDONLY : constants.O_RDWR
      const file = await open(join(deviceDirectory, volume), mode).catch(({ code }) => {
        throw new KeelsonError('UNAVAILABLE', `waits for volume ${volume} (${code})`)
      })

      await file.close()
    },
    openDevice: openBlockDevice,
    copyServers: createCopyServers(sysroot),
    removeStaleNode: (uid, link) => removeStaleNode(uid, link, sysroot),
    removeSeed: (uid) => rm(seedPath(deviceDirectory, `cloud-init.${uid}`), { force: true }),

    async createConsoleDirectory() {
      await mkdir(runDirectory, { recursive: true, mode: 0o700 })
    },
    linkDisplay: (input) => linkDisplay(input, sysroot),

    findProcess: (uid) => findQemuProcess(uid, sysroot),
    isProcess: (uid, pid) => isVmProcess(uid, pid, sysroot),
    fencing: createFencingHost(join(runDirectory, LEASE_FILE), sysroot),
    setOomScore: (pid, score) => setOomScore(pid, score, sysroot),
  }
}
