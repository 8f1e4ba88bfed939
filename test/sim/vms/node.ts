/** Runs the real VM driver on a simulated node's hypervisor and devices. */
import type { PeerCredentials } from '@keelson/agent/connection/peers'
import type { CreateDriver } from '@keelson/agent/reconcile'
import type { FakeReplicationNode } from '@keelson/agent/storage/drbd'
import { KeelsonError } from '@keelson/shared/errors'
import { WATCHDOG_SERVICE_CAPABILITY } from '@keelson/shared/node-items'
import { type Rng, sleep } from '@keelson/shared/runtime'
import { createVmDriver } from '../../../agent/src/vms/driver.ts'
import type { VmRecordStore, VmRunRecord } from '../../../agent/src/vms/records.ts'
import type { VmDriverDeps } from '../../../agent/src/vms/services.ts'
import type { VmSystem } from '../../../agent/src/vms/system.ts'
import { createHypervisor, type Hypervisor, type HypervisorOptions } from './hypervisor.ts'
import { createLibvirt } from './libvirt.ts'
import type { PeerNetwork } from './migration.ts'
import { simulateWatchdog } from './watchdog.ts'

export interface VmNodeOptions extends HypervisorOptions {
  readonly rng: Rng
  readonly peers: PeerNetwork
  readonly replicated: FakeReplicationNode
  readonly bootId: () => string
  readonly report: (problem: string) => void
}

/** A node's hypervisor, and the files that its VM driver keeps. */
export interface VmNode extends Hypervisor {
  /** The capabilities of the node's services, besides those of its agent. */
  readonly capabilities: readonly string[]
  /** The driver for one run of the agent. */
  driver(isAlive: () => boolean): CreateDriver
  powerOff(): void
  /** The system disk is erased. */
  erase(): void
}

const MAX_CALL_MS = 30
/** The backends replace all file access. Any that escapes them fails on this path. */
const NO_DIRECTORY = '/dev/null/simulated'

const unsupported = (): Promise<never> =>
  Promise.reject(new KeelsonError('UNIMPLEMENTED', 'not simulated'))

/** Creates a node without VMs. */
export function createVmNode(options: VmNodeOptions): VmNode {
  const { clock, name: node, rng } = options
  const hypervisor = createHypervisor(options)
  const watchdog = simulateWatchdog(clock, options.replicated, hypervisor)
  const records = new Map<string, VmRunRecord>()

  function driver(isAlive: () => boolean): CreateDriver {
    async function delay(): Promise<void> {
      await sleep(clock, rng.next() * MAX_CALL_MS)
      if (!isAlive()) throw new KeelsonError('CANCELLED', 'the agent is dead')
    }

    const { migrate, sockets } = options.peers({ node, hypervisor, isAlive })
    const recordStore: VmRecordStore = {
      read: async (uid) => records.get(uid) ?? {},
      write: (uid, record) => delay().then(() => void records.set(uid, record)),
      remove: (uid) => delay().then(() => void records.delete(uid)),
    }

    return (context) =>
      createVmDriver(driverDeps(node), context, {
        system: createSystem(options, hypervisor, watchdog.hostFor(isAlive)),
        libvirt: createLibvirt({ ...options, hypervisor, delay, migrate }),
        records: recordStore,
        sockets,
        probe: async () => ({ accelerator: 'kvm', problem: '', cpuModels: [], cpuFeatures: [] }),
        proof: async () => ({}) as PeerCredentials,
      })
  }

  return {
    ...hypervisor,
    capabilities: [WATCHDOG_SERVICE_CAPABILITY],
    driver,
    powerOff() {
      watchdog.powerOff()
      for (const uid of hypervisor.guests.keys()) hypervisor.stop(uid, 'Unknown')
    },
    erase() {
      hypervisor.domains.clear()
      records.clear()
    },
  }
}

function driverDeps(node: string): VmDriverDeps {
  return {
    node,
    runner: { run: unsupported },
    deviceDirectory: '/dev/fake',
    sysroot: NO_DIRECTORY,
    libvirtUri: NO_DIRECTORY,
    libvirtDirectory: NO_DIRECTORY,
    switchSocket: NO_DIRECTORY,
    notesDirectory: NO_DIRECTORY,
    runDirectory: NO_DIRECTORY,
  }
}

function createSystem(
  { bootId, findDevice }: VmNodeOptions,
  hypervisor: Hypervisor,
  fencing: VmSystem['fencing'],
): VmSystem {
  const { guests } = hypervisor
  const ignore = async (): Promise<void> => undefined
  const isWritable = (volume: string): boolean => findDevice(volume)?.isWritable() ?? false

  return {
    bootId: async () => bootId(),
    hasTool: async (name) => name === 'virsh',
    kernelBridges: async () => new Set(),

    async volumeSizes(volumes) {
      const devices = volumes.flatMap((volume) => findDevice(volume) ?? [])
      return new Map(devices.map((device) => [device.name, device.sizeBytes()]))
    },
    whyDiskUnusable: async ({ volume }) => (isWritable(volume) ? undefined : 'EROFS'),
    async prepareIncomingDisk({ volume }) {
      if (!isWritable(volume)) throw new KeelsonError('UNAVAILABLE', `waits for volume ${volume}`)
    },
    async openDevice(path) {
      const device = hypervisor.requireDevice(path)
      return {
        sizeBytes: async () => device.sizeBytes(),
        read: unsupported,
        write: unsupported,
        flush: ignore,
        [Symbol.asyncDispose]: ignore,
      }
    },
    removeStaleNode: ignore,
    removeSeed: ignore,

    createConsoleDirectory: ignore,
    linkDisplay: ignore,

    findProcess: async (uid) => guests.get(uid)?.pid,
    isProcess: async (uid, pid) => guests.get(uid)?.pid === pid,
    fencing,
    setOomScore: ignore,
  }
}
