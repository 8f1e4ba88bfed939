/**
 * Indexes storage by node: replicas, snapshots, provisioned bytes per pool, and the DRBD minors and
 * ports in use. It is updated with the tables, so per-node queries never scan all volumes.
 */
import {
  contentUidOf,
  isThin,
  type Node,
  type Snapshot,
  type StoragePool,
  takesNewWork,
  type VirtualMachine,
  type Volume,
} from '@keelson/shared/model'
import { incomingCompute, reservedSpaceOf } from './advance-reservations.ts'
import { incomingBytesOf, incomingSnapshotBytes, snapshotPromise } from './copy-bytes.ts'
import { createMultimap, type Multimap } from './multimap.ts'
import { createOverlayMap, type MapLike } from './overlay-map.ts'
import { poolId, type Write } from './records.ts'

/** A pool as placement sees it, with the sums it needs. */
export interface PoolCandidate {
  readonly pool: StoragePool
  /** The pool's node; absent if it was forgotten. */
  readonly node: Node | undefined
  // The remaining fields are copied or summed here, so that a scan reads one object per candidate:
  // with a thousand nodes, placement is bound by memory access, not arithmetic.
  /** Whether the node is online and schedulable and the pool is Ready. */
  readonly open: boolean
  readonly thin: boolean
  readonly totalBytes: number
  readonly freeBytes: number
  readonly overcommitPercent: number
  /** The sizes of the replicas in the pool, and what its snapshots reserve. */
  readonly promisedBytes: number
  /** Bytes that what is placed there takes, as last reported. */
  readonly allocatedBytes: number
  /** Part of the promise that is not made yet, so that the pool's free bytes do not show it. */
  readonly unmadeBytes: number
  /** Bytes that copies into the pool have yet to write. */
  readonly incomingBytes: number
  readonly replicaCount: number
}

/** Read access to the index. */
export interface NodeIndex {
  /** Every pool, in order of creation. */
  candidates(): readonly PoolCandidate[]
  /** One pool by id. */
  candidate(id: string): PoolCandidate | undefined
  /** Names of the volumes with a replica on the node. */
  volumesOn(node: string): ReadonlySet<string>
  /** Names of the snapshots with a replica on the node. */
  snapshotsOn(node: string): ReadonlySet<string>
  /**
   * Names of the VMs that are on the node, are migrating to it, or have it as their failover node.
   */
  vmsOn(node: string): ReadonlySet<string>
  /** Names of the VMs whose operations have reserved compute or pool space on the node. */
  vmsExpectedOn(node: string): ReadonlySet<string>
  /** Names of the VMs that use the volume. */
  vmsOf(volume: string): ReadonlySet<string>
  /** IDs of the node's pools. */
  poolsOn(node: string): ReadonlySet<string>
  /** Names of the snapshots of a volume. */
  snapshotsOf(volume: string): ReadonlySet<string>
  /** Name of the volume with this content UID, by which nodes identify it. */
  volumeByUid(uid: string): string | undefined
  /** Name of the snapshot with that uid. */
  snapshotByUid(uid: string): string | undefined
  /** DRBD minors allocated on the node. */
  minorsOn(node: string): ReadonlySet<number>
  /** DRBD ports allocated on the node. */
  portsOn(node: string): ReadonlySet<number>
}

/** The index with its one writer. */
export interface WritableNodeIndex extends NodeIndex {
  /** Takes `before` (the record it replaces) out and puts the write in. */
  replace(write: Write & { kind: IndexedKind }, before: unknown): void
  /** An index that begins as this one, which must not change meanwhile. */
  forTrial(): WritableNodeIndex
}

/** What is added up per pool. */
type Sums = Pick<
  PoolCandidate,
  'promisedBytes' | 'allocatedBytes' | 'unmadeBytes' | 'incomingBytes' | 'replicaCount'
> & {
  /** The promises by the rules of each type, because a pool can be indexed after its contents. */
  readonly thickBytes: number
  readonly thinBytes: number
}

/** What one replica, snapshot or reservation adds. `thinBytes` defaults to `promisedBytes`. */
type Item = Omit<Sums, 'thickBytes' | 'thinBytes'> & { readonly thinBytes?: number }

const NOTHING: Sums = {
  promisedBytes: 0,
  thickBytes: 0,
  thinBytes: 0,
  allocatedBytes: 0,
  unmadeBytes: 0,
  incomingBytes: 0,
  replicaCount: 0,
}

const INDEXED = ['node', 'pool', 'volume', 'virtualMachine', 'snapshot'] as const
type IndexedKind = (typeof INDEXED)[number]

/** Whether a write concerns the index. */
export function isIndexed(write: Write): write is Write & { kind: IndexedKind } {
  return INDEXED.includes(write.kind as IndexedKind)
}

type Mutable<T> = { -readonly [K in keyof T]: T[K] }

/** What an index keeps. */
interface Kept {
  readonly candidates: Map<string, Mutable<PoolCandidate & Sums>>
  /** Sums of pools that have no record; the others' are in their candidates. */
  readonly orphans: MapLike<string, Mutable<Sums>>
  readonly nodes: MapLike<string, Node>
  readonly volumeByUid: MapLike<string, string>
  readonly snapshotByUid: MapLike<string, string>
  readonly names: Readonly<Record<(typeof NAMES)[number], Multimap<string>>>
  readonly minorsOn: Multimap<number>
  readonly portsOn: Multimap<number>
}

const NAMES = [
  'volumesOn',
  'snapshotsOn',
  'poolsOn',
  'snapshotsOf',
  'vmsOn',
  'vmsExpectedOn',
  'vmsOf',
] as const

/** An empty index. */
export function createNodeIndex(): WritableNodeIndex {
  return indexOf(keptOver(undefined))
}

function keptOver(below: Kept | undefined): Kept {
  const candidates: Kept['candidates'] = new Map()
  for (const [id, candidate] of below?.candidates ?? []) candidates.set(id, { ...candidate })
  const names = NAMES.map((name) => [name, below?.names[name].forTrial() ?? createMultimap()])
  return {
    candidates,
    orphans: createOverlayMap(below?.orphans, (sums) => ({ ...sums })),
    nodes: createOverlayMap(below?.nodes),
    volumeByUid: createOverlayMap(below?.volumeByUid),
    snapshotByUid: createOverlayMap(below?.snapshotByUid),
    names: Object.fromEntries(names),
    minorsOn: below?.minorsOn.forTrial() ?? createMultimap(),
    portsOn: below?.portsOn.forTrial() ?? createMultimap(),
  }
}

function indexOf(kept: Kept): WritableNodeIndex {
  const { candidates, minorsOn, nodes, orphans, portsOn, snapshotByUid, volumeByUid } = kept
  const { vmsExpectedOn, vmsOf, vmsOn, poolsOn, snapshotsOf, snapshotsOn, volumesOn } = kept.names
  let candidateList: readonly PoolCandidate[] | undefined

  function add(pool: string, item: Item, sign: 1 | -1): void {
    const candidate = candidates.get(pool)
    const sum = candidate ?? orphans.get(pool) ?? { ...NOTHING }
    sum.thickBytes += sign * item.promisedBytes
    sum.thinBytes += sign * (item.thinBytes ?? item.promisedBytes)
    sum.promisedBytes = candidate?.thin ? sum.thinBytes : sum.thickBytes
    sum.allocatedBytes += sign * item.allocatedBytes
    sum.unmadeBytes += sign * item.unmadeBytes
    sum.incomingBytes += sign * item.incomingBytes
    sum.replicaCount += sign * item.replicaCount
    if (!candidate) orphans.set(pool, sum)
  }

  function indexVolume(volume: Volume, sign: 1 | -1): void {
    const { name } = volume.meta
    const uid = contentUidOf(volume)
    if (sign > 0) volumeByUid.set(uid, name)
    // A storage migration swaps the content of two records in one transaction.
    else if (volumeByUid.get(uid) === name) volumeByUid.delete(uid)

    for (const replica of volume.status.replicas) {
      volumesOn.update(replica.node, name, sign)

      if (replica.staleContentUid !== undefined) {
        if (sign > 0) {
          volumeByUid.set(replica.staleContentUid, name)
        } else if (volumeByUid.get(replica.staleContentUid) === name) {
          volumeByUid.delete(replica.staleContentUid)
        }
      }

      if (replica.role === 'Diskful') {
        const promisedBytes = volume.spec.sizeBytes
        const { allocatedBytes, sizeBytes } = replica
        const unmadeBytes = Math.max(0, promisedBytes - sizeBytes)
        const incomingBytes = incomingBytesOf(volume, replica)
        const item = { promisedBytes, allocatedBytes, unmadeBytes, incomingBytes, replicaCount: 1 }
        add(poolId(replica.node, replica.pool), item, sign)
      }

      if (replica.drbdMinor !== undefined) minorsOn.update(replica.node, replica.drbdMinor, sign)
      if (replica.drbdPort !== undefined) portsOn.update(replica.node, replica.drbdPort, sign)
    }
  }

  function indexSnapshot(snapshot: Snapshot, sign: 1 | -1): void {
    const { name, uid } = snapshot.meta
    if (sign > 0) snapshotByUid.set(uid, name)
    else snapshotByUid.delete(uid)

    snapshotsOf.update(snapshot.spec.volume, name, sign)

    for (const replica of snapshot.status.replicas) {
      snapshotsOn.update(replica.node, name, sign)
      const promisedBytes = snapshotPromise(snapshot, /* isThinPool */ false)
      const thinBytes = snapshotPromise(snapshot, /* isThinPool */ true)
      const { allocatedBytes, phase } = replica
      const unmadeBytes = phase === 'Ready' ? 0 : promisedBytes
      const incomingBytes = incomingSnapshotBytes(snapshot, replica)
      const item = { promisedBytes, allocatedBytes, unmadeBytes, incomingBytes, replicaCount: 0 }
      add(poolId(replica.node, replica.pool), { ...item, thinBytes }, sign)
    }
  }

  function indexVm(vm: VirtualMachine, sign: 1 | -1): void {
    const { meta, status } = vm
    for (const node of [status.node, status.targetNode, status.standbyNode]) {
      if (node !== '') vmsOn.update(node, meta.name, sign)
    }

    for (const { volume } of status.disks) vmsOf.update(volume, meta.name, sign)

    const incoming = incomingCompute(vm)
    if (incoming) vmsExpectedOn.update(incoming.node, meta.name, sign)

    for (const { copyBytes, node, pool, sizeBytes } of reservedSpaceOf(vm)) {
      const bytes = { promisedBytes: sizeBytes, unmadeBytes: sizeBytes, incomingBytes: copyBytes }
      add(poolId(node, pool), { ...bytes, allocatedBytes: 0, replicaCount: 0 }, sign)
      vmsExpectedOn.update(node, meta.name, sign)
    }
  }

  function indexPool(id: string, pool: StoragePool | undefined, before: StoragePool | undefined) {
    if (before) poolsOn.update(before.spec.node, id, -1)

    const known = candidates.get(id)
    if (!pool) {
      if (known) orphans.set(id, sumsOf(known))

      candidates.delete(id)
      candidateList = undefined
      return
    }

    poolsOn.update(pool.spec.node, id, 1)

    const node = nodes.get(pool.spec.node)
    if (known) {
      Object.assign(known, {
        pool,
        ...summaryOf(pool, node),
        promisedBytes: promiseOf(pool, known),
      })

      return
    }

    const sums = orphans.get(id) ?? NOTHING
    candidates.set(id, {
      pool,
      node,
      ...summaryOf(pool, node),
      ...sums,
      promisedBytes: promiseOf(pool, sums),
    })
    orphans.delete(id)
    candidateList = undefined
  }

  function indexNode(name: string, node: Node | undefined): void {
    if (node) nodes.set(name, node)
    else nodes.delete(name)

    for (const id of poolsOn.get(name)) {
      const candidate = candidates.get(id)
      if (candidate) Object.assign(candidate, { node, ...summaryOf(candidate.pool, node) })
    }
  }

  return {
    candidates() {
      candidateList ??= [...candidates.values()]
      return candidateList
    },
    candidate: (id) => candidates.get(id),
    volumesOn: volumesOn.get,
    snapshotsOn: snapshotsOn.get,
    vmsOn: vmsOn.get,
    vmsExpectedOn: vmsExpectedOn.get,
    vmsOf: vmsOf.get,
    poolsOn: poolsOn.get,
    snapshotsOf: snapshotsOf.get,
    minorsOn: minorsOn.get,
    portsOn: portsOn.get,
    volumeByUid: (uid) => volumeByUid.get(uid),
    snapshotByUid: (uid) => snapshotByUid.get(uid),
    forTrial: () => indexOf(keptOver(kept)),
    replace(write, before) {
      switch (write.kind) {
        case 'node':
          return indexNode(write.id, write.value)
        case 'pool':
          return indexPool(write.id, write.value, before as StoragePool | undefined)
        case 'volume':
          if (before) indexVolume(before as Volume, -1)
          if (write.value) indexVolume(write.value, 1)
          return
        case 'virtualMachine':
          if (before) indexVm(before as VirtualMachine, -1)
          if (write.value) indexVm(write.value, 1)
          return
        case 'snapshot':
          if (before) indexSnapshot(before as Snapshot, -1)
          if (write.value) indexSnapshot(write.value, 1)
      }
    },
  }
}

function sumsOf(sums: Sums): Sums {
  const { allocatedBytes, incomingBytes, promisedBytes, replicaCount, unmadeBytes } = sums
  const { thickBytes, thinBytes } = sums
  const promises = { promisedBytes, thickBytes, thinBytes }
  return { ...promises, allocatedBytes, unmadeBytes, incomingBytes, replicaCount }
}

function promiseOf({ spec }: StoragePool, { thickBytes, thinBytes }: Sums): number {
  return isThin(spec.kind) ? thinBytes : thickBytes
}

/** The pool and node fields that placement reads. */
function summaryOf({ spec, status }: StoragePool, node: Node | undefined) {
  return {
    open: node?.status.phase === 'Online' && takesNewWork(node) && status.phase === 'Ready',
    thin: isThin(spec.kind),
    totalBytes: status.totalBytes,
    freeBytes: status.freeBytes,
    overcommitPercent: spec.overcommitPercent,
  }
}
