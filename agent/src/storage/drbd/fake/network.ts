/**
 * Simulated DRBD: the hosts of one network, whose replicas are on fake disks. It keeps to what
 * matters for data: generations, what may differ, who has a majority, when a write is acknowledged.
 * What is written lies in the backing devices, so snapshots of them have it.
 */
import { assert, KeelsonError } from '@keelson/shared/errors'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { FakeDisk } from '../../pools/index.ts'
import type { ReplicationDriver, ResourceState } from '../driver.ts'
import { profileOf } from '../versions.ts'
import { createFakeDriver, type FakeReplicationOptions, listOf } from './driver.ts'
import { connectedTo, type Fabric, groupOf, isUpToDate, type Kernel, type Member } from './group.ts'
import { leave, pairOf, settle } from './settle.ts'
import { write } from './writes.ts'

/** Settings of a network. */
export interface FakeReplicationNetworkOptions {
  readonly clock: Clock
  readonly rng: Rng
  /** How fast one replica is copied to another. Default 1 GiB/s. */
  readonly syncBytesPerSecond?: number
  /** Version of the simulated module. Default 9.2.19; 8.4 keeps two replicas and has no quorum. */
  readonly moduleVersion?: string
}

/** Hosts that replicate with each other. */
export interface FakeReplicationNetwork {
  /**
   * The host called `node`; it has power when it is new. One that has lost its power may come back
   * with its disk in another object.
   */
  host(node: string, disk: FakeDisk): FakeReplicationHost
  /** Cuts two hosts off from each other, or joins them again. */
  setLink(a: string, b: string, connected: boolean): void
  /** Cuts all links of a node at once. Quorum may outlast cutting them one by one. */
  isolate(node: string): void
}

/** One host's replication, as its kernel has it: it outlives the agent. */
export interface FakeReplicationHost {
  /** A driver as a restarted agent makes it. */
  createDriver(options?: FakeReplicationOptions): ReplicationDriver
  /** As a power cut: every device is gone, disks and metadata are kept. */
  powerOff(): void
  powerOn(): void
  /**
   * Writes through the replicated device, and opens it if nobody has; resolves when the write is
   * acknowledged, which can take until a majority is back. Raises FAILED_PRECONDITION when this
   * host is not primary, UNAVAILABLE when the write failed or nobody will know what became of it.
   */
  write(uid: string, offsetBytes: number, text: string): Promise<void>
  /** What is at an offset, read through the replicated device; undefined if nothing was written. */
  read(uid: string, offsetBytes: number): string | undefined
  /** The host's resources, whether an agent runs or not. */
  list(): readonly ResourceState[]
  /** Keeps the device in use, or lets go of it. */
  setOpen(uid: string, open: boolean): void
}

const TOOLS_VERSION = '9.34.0'

/** A network without hosts. */
export function createFakeReplicationNetwork(
  options: FakeReplicationNetworkOptions,
): FakeReplicationNetwork {
  const { clock, rng, moduleVersion = '9.2.19', syncBytesPerSecond = 2 ** 30 } = options
  const profile = profileOf(moduleVersion, TOOLS_VERSION)
  const fabric: Fabric = {
    clock,
    rng,
    profile,
    syncBytesPerSecond,
    writes: 0,
    kernels: new Map(),
    groups: new Map(),
    cuts: new Set(),
  }
  return {
    host(node, disk) {
      disk.replication ??= new Map()
      const records = disk.replication as Kernel['records']
      const known = fabric.kernels.get(node)
      if (known) return createHost(fabric, Object.assign(known, { disk, records }))
      const watchers = new Set<() => void>()
      const kernel: Kernel = { node, disk, powered: true, records, watchers, news: undefined }
      fabric.kernels.set(node, kernel)
      return createHost(fabric, kernel)
    },
    isolate(node) {
      for (const other of fabric.kernels.keys()) fabric.cuts.add(pairOf(node, other))
      for (const group of [...fabric.groups.values()])
        if (group.members.has(node)) settle(fabric, group)
    },
    setLink(a, b, connected) {
      if (connected) fabric.cuts.delete(pairOf(a, b))
      else fabric.cuts.add(pairOf(a, b))
      for (const group of [...fabric.groups.values()])
        if (group.members.has(a) && group.members.has(b)) settle(fabric, group)
    },
  }
}

function createHost(fabric: Fabric, kernel: Kernel): FakeReplicationHost {
  function memberOf(uid: string): Member {
    const member = groupOf(fabric, uid).members.get(kernel.node)
    if (member) return member
    throw new KeelsonError('NOT_FOUND', `volume ${uid} is not up on ${kernel.node}`)
  }
  function primaryOf(uid: string): Member {
    const member = memberOf(uid)
    if (member.primary) return member
    throw new KeelsonError('FAILED_PRECONDITION', `${kernel.node} is not primary of ${uid}`)
  }
  return {
    createDriver: (options = {}) => createFakeDriver(fabric, kernel, options),
    powerOff() {
      kernel.powered = false
      kernel.news?.cancel()
      kernel.news = undefined
      kernel.watchers.clear()
      for (const group of [...fabric.groups.values()]) {
        const member = group.members.get(kernel.node)
        if (member) leave(fabric, group, member, false)
      }
    },
    powerOn() {
      kernel.powered = true
    },
    async write(uid, offset, text) {
      const primary = primaryOf(uid)
      const group = groupOf(fabric, uid)
      await write(fabric, group, { primary, offset, text }, () => settle(fabric, group))
    },
    read(uid, offset) {
      const member = primaryOf(uid)
      const source = isUpToDate(member)
        ? member
        : connectedTo(groupOf(fabric, uid), member).find(isUpToDate)
      assert(source?.volume, `no data of ${uid} can be read`)
      return source.volume.content.get(offset)
    },
    list: () => [...listOf(fabric, kernel).values()],
    setOpen(uid, open) {
      const member = memberOf(uid)
      member.open = open
      member.failsIo &&= open
    },
  }
}
