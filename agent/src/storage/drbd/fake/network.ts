/**
 * A network of simulated DRBD nodes on fake disks. It models data generations, out-of-sync blocks,
 * quorum and write acknowledgement. Writes reach the backing devices, so snapshots contain them.
 */
import { assert, KeelsonError } from '@keelson/shared/errors'
import type { Clock, Rng } from '@keelson/shared/runtime'
import type { FakeContent, FakeDisk } from '../../pools/index.ts'
import type { ReplicationDriver, ResourceState } from '../driver.ts'
import { profileOf } from '../versions.ts'
import { createFakeDriver, type FakeReplicationOptions, listFakeResources } from './driver.ts'
import {
  attachedMetadataOf,
  connectedTo,
  type Fabric,
  type FakeKernel,
  getReplicaGroup,
  ioSuspendReasons,
  isUpToDate,
  type Member,
  type ReplicaGroup,
} from './replica-group.ts'
import {
  forceSecondary,
  nodePairKey,
  removeMember,
  settleReplicaGroup,
  settleWrites,
} from './settle.ts'
import { write } from './writes.ts'

/** Settings of a network. */
export interface FakeReplicationNetworkOptions {
  readonly clock: Clock
  readonly rng: Rng
  /** How fast one replica is copied to another. Default 1 GiB/s. */
  readonly syncBytesPerSecond?: number | undefined
  /** Version of the simulated module. Default 9.2.19; 8.4 keeps two replicas and has no quorum. */
  readonly moduleVersion?: string
}

/** Nodes that replicate to each other. */
export interface FakeReplicationNetwork {
  /**
   * The node named `node`, initially powered on. After a power loss, it may return with a different
   * object for its disk.
   */
  host(node: string, disk: FakeDisk): FakeReplicationNode
  /** Partitions two nodes from each other, or reconnects them. */
  setLink(a: string, b: string, connected: boolean): void
  /** Cuts all links of a node at once. Quorum may outlast cutting them one by one. */
  isolate(node: string): void
  /**
   * Drops the packets in one direction: writes hang while both nodes still show the connection.
   * The caller ends this by cutting the link, as DRBD's ping timeout would.
   */
  dropPackets(from: string, to: string): void
  /** Whether packets pass in both directions. */
  isLinked(a: string, b: string): boolean
  /** Calls back at the moment at which a node becomes Primary. */
  onPromotion(listener: (node: string, uid: string, hasDisk: boolean) => void): void
}

/** A DRBD device as its consumer sees it. */
export interface FakeDrbdDevice {
  readonly uid: string
  sizeBytes(): number
  /** Whether it can be opened for writing. */
  isWritable(): boolean
  /** Whether a write would complete now. */
  acceptsWrites(): boolean
  /** Undefined while no up-to-date data is reachable. */
  content(): FakeContent | undefined
  write(offsetBytes: number, text: string): Promise<void>
  setOpen(isOpen: boolean): void
}

/** One node's in-kernel replication state, which outlives the agent. */
export interface FakeReplicationNode {
  /** Creates a new driver, as an agent does at each start. */
  createDriver(options?: FakeReplicationOptions): ReplicationDriver
  /** Simulates a power loss: all devices disappear, but disks and metadata are kept. */
  powerOff(): void
  powerOn(): void
  /**
   * Writes through the replicated device, opening it if necessary. Resolves when the write is
   * acknowledged, which may wait for quorum to return. Throws FAILED_PRECONDITION if this node is
   * not primary, and UNAVAILABLE if the write failed or its outcome is unknown.
   */
  write(uid: string, offsetBytes: number, text: string): Promise<void>
  /** Reads through the DRBD device; undefined if the offset was never written. */
  read(uid: string, offsetBytes: number): string | undefined
  /** The node's resources, whether or not an agent is running. */
  list(): readonly ResourceState[]
  /** Simulates a process that opens or closes the device. */
  setOpen(uid: string, open: boolean): void
  /** Does what DRBD does to a frozen primary that meets newer data. */
  demoteByForce(uid: string): void
  /** The device of the resource with this name, if the resource is up. */
  findDevice(name: string): FakeDrbdDevice | undefined
}

const TOOLS_VERSION = '9.34.0'

/** Creates a network without nodes. */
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
    lossy: new Set(),
    promotionListeners: new Set(),
  }

  return {
    host(node, disk) {
      disk.replication ??= new Map()
      const records = disk.replication as FakeKernel['records']
      const existing = fabric.kernels.get(node)
      if (existing) return createNode(fabric, Object.assign(existing, { disk, records }))

      const watchers = new Set<() => void>()
      const kernel: FakeKernel = {
        node,
        disk,
        powered: true,
        records,
        watchers,
        notifyTimer: undefined,
      }

      fabric.kernels.set(node, kernel)
      return createNode(fabric, kernel)
    },
    isolate(node) {
      for (const other of fabric.kernels.keys()) fabric.cuts.add(nodePairKey(node, other))

      for (const group of [...fabric.groups.values()]) {
        if (group.members.has(node)) settleReplicaGroup(fabric, group)
      }
    },
    onPromotion(listener) {
      fabric.promotionListeners.add((member) =>
        listener(member.kernel.node, member.config.uid, attachedMetadataOf(member) !== undefined),
      )
    },
    dropPackets: (from, to) => fabric.lossy.add(`${from}>${to}`),
    isLinked: (a, b) =>
      !fabric.cuts.has(nodePairKey(a, b)) &&
      !fabric.lossy.has(`${a}>${b}`) &&
      !fabric.lossy.has(`${b}>${a}`),
    setLink(a, b, connected) {
      // Packet loss ends with the connection that it affects, as after DRBD's ping timeout.
      if (!connected) {
        for (const path of [`${a}>${b}`, `${b}>${a}`]) fabric.lossy.delete(path)
      }

      if (connected) fabric.cuts.delete(nodePairKey(a, b))
      else fabric.cuts.add(nodePairKey(a, b))

      for (const group of [...fabric.groups.values()]) {
        if (group.members.has(a) && group.members.has(b)) settleReplicaGroup(fabric, group)
      }
    },
  }
}

function createNode(fabric: Fabric, kernel: FakeKernel): FakeReplicationNode {
  function memberOf(uid: string): Member {
    const member = getReplicaGroup(fabric, uid).members.get(kernel.node)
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
      kernel.notifyTimer?.cancel()
      kernel.notifyTimer = undefined
      kernel.watchers.clear()

      for (const group of [...fabric.groups.values()]) {
        const member = group.members.get(kernel.node)
        if (member) removeMember(fabric, group, member, { isCleanShutdown: false })
      }
    },
    powerOn() {
      kernel.powered = true
    },
    async write(uid, offset, text) {
      const primary = primaryOf(uid)
      const group = getReplicaGroup(fabric, uid)
      await write(fabric, group, { primary, offset, text }, () => settleWrites(fabric, group))
    },
    read(uid, offset) {
      const member = primaryOf(uid)
      const source = isUpToDate(member)
        ? member
        : connectedTo(getReplicaGroup(fabric, uid), member).find(isUpToDate)

      assert(source?.volume, `no data of ${uid} can be read`)
      return source.volume.content.get(offset)
    },
    list: () => [...listFakeResources(fabric, kernel).values()],
    setOpen(uid, open) {
      const member = memberOf(uid)
      member.open = open
      // The I/O errors after a forced demotion last only until the device is closed.
      member.failsIo &&= open
    },
    demoteByForce(uid) {
      const group = getReplicaGroup(fabric, uid)
      forceSecondary(group, primaryOf(uid))
      settleReplicaGroup(fabric, group)
    },
    findDevice(name) {
      for (const group of fabric.groups.values()) {
        const member = group.members.get(kernel.node)
        if (member?.config.name === name) return deviceOf(fabric, group, member)
      }

      return undefined
    },
  }
}

function deviceOf(fabric: Fabric, group: ReplicaGroup, member: Member): FakeDrbdDevice {
  const isWritable = (): boolean =>
    member.primary && group.members.get(member.kernel.node) === member

  return {
    uid: group.uid,
    sizeBytes: () => attachedMetadataOf(member)?.sizeBytes ?? member.sizeBytes,
    isWritable,
    acceptsWrites: () =>
      isWritable() && member.quorum && ioSuspendReasons(group, member).length === 0,
    content: () => [member, ...connectedTo(group, member)].find(isUpToDate)?.volume?.content,
    async write(offset, text) {
      if (!isWritable()) throw new KeelsonError('UNAVAILABLE', 'input/output error')

      const item = { primary: member, offset, text }
      await write(fabric, group, item, () => settleWrites(fabric, group))
    },
    setOpen(isOpen) {
      member.open = isOpen
      member.failsIo &&= isOpen
    },
  }
}
