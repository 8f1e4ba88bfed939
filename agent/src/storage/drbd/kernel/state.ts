/**
 * Applies `drbdsetup events2` events to an in-memory model of DRBD's resources, devices and peers.
 * Fields that only newer modules have are optional. Sizes are in bytes. Pure, but for the state it
 * holds.
 */
import { trackDroppedMarks } from './dropped-marks.ts'
import type { DrbdEvent, EventObject, Fields } from './events.ts'
import { checkAfterEvent, checkAfterPoll, type ResyncCheck } from './resync-check.ts'

/** One resource in the kernel. Every Keelson resource has exactly one volume. */
export interface KernelResource {
  readonly name: string
  /** `Primary` or `Secondary`. */
  readonly role: string
  /** The reasons for which I/O is suspended; empty if it is not. */
  readonly suspended: readonly string[]
  /** The device fails all reads and writes until its last opener closes it. */
  readonly forcesIoFailures: boolean
  readonly device: KernelDevice | undefined
  readonly peers: readonly KernelPeer[]
}

/** The local side of a volume. */
export interface KernelDevice {
  readonly minor: number
  readonly disk: string
  readonly sizeBytes: number
  readonly quorum: boolean | undefined
  /** Requests in flight to the backing device. */
  readonly lowerPending: number
  /** Application requests that DRBD has accepted and not completed. */
  readonly upperPending: number
  /** This node is intentionally diskless: a client or a tiebreaker. */
  readonly isClient?: boolean
}

/** The known state of a peer node. */
export interface KernelPeer {
  /** 0 on DRBD 8.4, which has a single peer and no node IDs. */
  readonly nodeId: number
  /** The name in the configuration, or `ONLY_PEER`. */
  readonly name: string
  readonly connection: string
  /** The sockets to this peer are open, so a handshake has at least begun. DRBD 9 only. */
  readonly hasSockets?: boolean
  readonly role: string

  readonly disk: string
  readonly replication: string
  /** Why resync is paused: `user`, `peer`, `dependency`; empty if it is not. */
  readonly syncSuspended: readonly string[]
  readonly outOfSyncBytes: number
  /** Writes that are in flight to the peer, or not yet on its disk. */
  readonly inFlight: number
  /** The peer is intentionally diskless: a client or a tiebreaker. */
  readonly isClient?: boolean
  /** No online verify has run on this connection, so no out-of-sync block is the result of one. */
  readonly isUnverified?: boolean
  /** Out-of-sync blocks may be this node's own writes: no resync has run since it was Primary. */
  readonly mayLackLocalWrites?: boolean
  /** Absent if no resync has run since the peer connected, or since the agent started. */
  readonly resyncCheck?: ResyncCheck
  /** This peer has been behind under a diskless primary, and no check has passed since. */
  readonly hadDisklessWriter?: boolean
  /** This peer has missed writes of this node, and DRBD no longer knows which. */
  readonly hasDroppedMarks?: boolean
  /** Its last time as Primary ended while it was connected, so none of its writes is pending. */
  readonly hasSteppedDown?: boolean
}

/** The name of DRBD 8.4's single peer. 8.4 stops listing the peer when it drops the connection. */
export const ONLY_PEER = 'peer'

/** Kernel state by resource name. */
export interface KernelState {
  apply(event: DrbdEvent): void
  /**
   * Applies only the counters of an event read outside the stream, because its states may be older
   * than the stream's.
   */
  applyCounters(event: DrbdEvent): void
  /** False until the kernel's initial state dump has ended. */
  isComplete(): boolean
  find(name: string): KernelResource | undefined
  names(): readonly string[]
}

const COUNTER_FIELDS: ReadonlySet<string> = new Set([
  'ap-in-flight',
  'lower-pending',
  'out-of-sync',
  'pending',
  'size',
  'unacked',
])

/** Fields of one resource's objects by key, such as `peer-device 1`. */
type Objects = Map<string, Fields>

/** The keys of the objects that belong to no peer, so that no node ID follows the space. */
const RESOURCE_KEY = 'resource '
const DEVICE_KEY = 'device '

/**
 * Creates an empty model of DRBD's kernel state, to be fed with `drbdsetup events2` events. It
 * keeps the raw fields of each resource's objects, and `find` builds a cached, typed view of them.
 */
export function createKernelState(): KernelState {
  const resources = new Map<string, Objects>()
  const resourceCache = new Map<string, KernelResource>()
  let complete = false

  return {
    apply(event) {
      // This event ends the kernel's initial state dump.
      if (event.kind === 'complete') complete = true

      if (event.kind === 'rename') {
        const objects = resources.get(event.resource)
        if (objects) resources.set(event.newName, objects)

        resources.delete(event.resource)
        resourceCache.delete(event.resource)
      }

      // Only events about an object, such as a device or a connection, carry state.
      if (!('object' in event)) return

      resourceCache.delete(event.resource)
      applyStateEvent(resources, event)
    },
    applyCounters(event) {
      if (!('object' in event)) return

      const key = keyOf(event)
      const currentFields = resources.get(event.resource)?.get(key)
      // Ignore counters that were read in another replication state. The out-of-sync count of a
      // resync that has since ended would look like unsent writes.
      if (currentFields === undefined || currentFields.replication !== event.fields.replication) {
        return
      }

      const counters = Object.entries(event.fields).filter(([name]) => COUNTER_FIELDS.has(name))
      const polled = { ...currentFields, ...Object.fromEntries(counters) }

      // The new out-of-sync count shows whether the latest resync has left blocks uncopied.
      const resyncCheckFields = checkAfterPoll(polled)
      resources.get(event.resource)?.set(key, { ...polled, ...resyncCheckFields })
      resourceCache.delete(event.resource)
    },
    isComplete: () => complete,
    find(name) {
      const objects = resources.get(name)
      if (objects === undefined || !objects.has(RESOURCE_KEY)) return undefined

      const resource = resourceCache.get(name) ?? buildResource(name, objects)
      resourceCache.set(name, resource)
      return resource
    },
    names: () => [...resources.keys()],
  }
}

type StateEvent = Extract<DrbdEvent, { object: EventObject }>

/** The key of an event's object within its resource: the type, a space, and any peer node ID. */
function keyOf({ object, fields }: StateEvent): string {
  return `${object} ${fields['peer-node-id'] ?? ''}`
}

/** Creates, updates or deletes the stored fields of the DRBD object that an event is about. */
function applyStateEvent(resources: Map<string, Objects>, event: StateEvent): void {
  const { kind, object, resource, fields } = event
  const objects = resources.get(resource) ?? new Map<string, Fields>()
  const key = keyOf(event)
  if (kind === 'destroy' && object === 'resource') {
    resources.delete(resource)
    return
  }

  if (kind === 'destroy') {
    objects.delete(key)
  } else {
    // A `change` event has only some of the fields, so it is merged into the stored ones.
    const before = kind === 'change' ? objects.get(key) : undefined

    // Also derive what the kernel does not report: whether an online verify has run, whether a peer
    // may lack this node's writes, and the result of the latest resync.
    const after = { ...before, ...fields, ...verifyHistory(event), ...roleHistory(before, event) }
    const isPrimary = objects.get(RESOURCE_KEY)?.role === 'Primary'
    const dropped = isFromDrbd9(after) && trackDroppedMarks(before, after, { isPrimary })
    objects.set(key, { ...after, ...dropped })

    trackLocalWrites(objects, event)
    trackResyncs(objects)
  }

  resources.set(resource, objects)
}

/** The peers that are connected, or to which DRBD is trying to connect. */
export function activePeersOf(kernel: KernelResource | undefined): readonly KernelPeer[] {
  return kernel?.peers.filter((peer) => peer.connection !== 'StandAlone') ?? []
}

/** Only DRBD 9 gives its connections names of their own. */
function isFromDrbd9(fields: Fields): boolean {
  return (fields['conn-name'] ?? ONLY_PEER) !== ONLY_PEER
}

/**
 * Returns the extra field to store with a DRBD event, which tracks whether an online verify may
 * have marked the peer's out-of-sync blocks. The kernel does not report why a block is marked.
 *
 * - `{ unverified: 'no' }`: a verify is running, so marks may be differences that it found.
 * - `{ unverified: 'yes' }`: no mark can come from a verify.
 * - `{}`: the event proves neither, so the stored value stays.
 */
function verifyHistory({ kind, fields }: StateEvent): Fields {
  const mayHaveVerifyMarks = { unverified: 'no' }
  const hasNoVerifyMarks = { unverified: 'yes' }
  if (fields.replication?.startsWith('Verify')) return mayHaveVerifyMarks

  const isInitialDump = kind === 'exists'
  const isInSync = fields['out-of-sync'] === '0'
  if (isInitialDump && isInSync) return hasNoVerifyMarks

  // A disconnect ends the effect of a verify on DRBD 9, but 8.4 keeps the blocks that it marked.
  const isDisconnected = fields.replication === 'Off'
  return isDisconnected && (isInSync || isFromDrbd9(fields)) ? hasNoVerifyMarks : {}
}

/** Tracks whether a peer was demoted while connected. A lost one's role is Unknown. */
function roleHistory(before: Fields | undefined, { fields, object }: StateEvent): Fields {
  if (object !== 'connection') return {}
  if (fields.role === 'Primary') return { 'stepped-down': '' }
  return before?.role === 'Primary' && fields.role === 'Secondary' ? { 'stepped-down': 'yes' } : {}
}

/**
 * Updates, after a DRBD event, each peer's check that a resync has left no blocks out of sync. DRBD
 * 9 can leave some if the primary is diskless, because it can skip the target for its writes.
 */
function trackResyncs(objects: Objects): void {
  const peerDevices = [...objects].filter(([key]) => key.startsWith('peer-device '))
  const hasDisklessWriter = peerDevices.some(([key, peerDevice]) => {
    const connection = objects.get(key.replace('peer-device', 'connection'))
    return connection?.role === 'Primary' && peerDevice['peer-disk'] === 'Diskless'
  })

  const resource = { disk: objects.get(DEVICE_KEY)?.disk, hasDisklessWriter }
  for (const [key, peerDevice] of peerDevices) {
    objects.set(key, { ...peerDevice, ...checkAfterEvent(peerDevice, resource) })
  }
}

/**
 * Updates, after a DRBD event, whether each peer may lack writes made on this node. The kernel does
 * not report that, so Keelson adds a field `local-writes` to each `peer-device` in `objects`.
 *
 * The field is 'yes' for every peer while this node is Primary. After a demotion, it becomes 'no'
 * once that peer is in sync or starts a resync, or once the local disk becomes Inconsistent.
 */
function trackLocalWrites(objects: Objects, event: StateEvent): void {
  const { kind, fields } = event
  const isPrimary = objects.get(RESOURCE_KEY)?.role === 'Primary'
  const isLocalDataOverwritten = fields.disk === 'Inconsistent'

  // These describe the peer that the event is about. `exists` events are the initial state dump.
  const isResyncing = fields.replication?.startsWith('Sync')
  const isInSync =
    fields['out-of-sync'] === '0' && (kind === 'exists' || fields.replication === 'Established')

  for (const [key, peer] of objects) {
    if (!key.startsWith('peer-device ')) continue

    const isPeerCaughtUp = (isResyncing || isInSync) && key === keyOf(event)
    if (isPrimary) {
      objects.set(key, { ...peer, 'local-writes': 'yes' })
    } else if (isLocalDataOverwritten || isPeerCaughtUp) {
      objects.set(key, { ...peer, 'local-writes': 'no' })
    }
  }
}

/**
 * Builds a typed resource from the raw event fields of its DRBD objects. Each peer has objects
 * whose keys end in its node ID, such as `connection 1` and `peer-device 1`.
 */
function buildResource(name: string, objects: Objects): KernelResource {
  const resource = objects.get(RESOURCE_KEY) ?? {}
  const device = objects.get(DEVICE_KEY)
  const connections = [...objects].filter(([key]) => key.startsWith('connection '))
  return {
    name,
    role: resource.role ?? 'Unknown',
    suspended: parseReasons(resource.suspended),
    forcesIoFailures: resource['force-io-failures'] === 'yes',
    device: device && buildDevice(device),
    peers: connections.map(([key, connection]) => ({
      ...buildPeer(connection, objects.get(key.replace('connection', 'peer-device')) ?? {}),
      ...(objects.get(key.replace('connection', 'path'))?.established === 'yes' && {
        hasSockets: true,
      }),
    })),
  }
}

/** Builds a DRBD device's state from its raw `drbdsetup events2` fields, whose size is in KiB. */
function buildDevice(device: Fields): KernelDevice {
  return {
    minor: parseCount(device.minor),
    disk: device.disk ?? 'Diskless',
    sizeBytes: parseCount(device.size) * 1024,
    quorum: device.quorum === undefined ? undefined : device.quorum === 'yes',
    lowerPending: parseCount(device['lower-pending']),
    upperPending: parseCount(device['upper-pending']),
    ...(device.client === 'yes' && { isClient: true }),
  }
}

/** Builds a peer's state from the raw fields of its `connection` and `peer-device` objects. */
function buildPeer(connection: Fields, peerDevice: Fields): KernelPeer {
  const resyncCheck = peerDevice['resync-check'] as ResyncCheck | '' | undefined

  return {
    nodeId: parseCount(connection['peer-node-id']),
    // The name of the single peer in 8.4, which is unnamed while disconnected.
    name: connection['conn-name'] ?? ONLY_PEER,
    connection: connection.connection ?? 'StandAlone',
    role: connection.role ?? 'Unknown',
    disk: peerDevice['peer-disk'] ?? 'DUnknown',
    replication: peerDevice.replication ?? 'Off',
    syncSuspended: parseReasons(peerDevice['resync-suspended']),
    outOfSyncBytes: parseCount(peerDevice['out-of-sync']) * 1024,
    inFlight:
      parseCount(peerDevice.pending) +
      parseCount(peerDevice.unacked) +
      parseCount(connection['ap-in-flight']),
    isClient: peerDevice['peer-client'] === 'yes',
    // These fields are not the kernel's: Keelson derives them from the history of events.
    isUnverified: peerDevice.unverified === 'yes',
    mayLackLocalWrites: peerDevice['local-writes'] !== 'no',
    ...(resyncCheck && { resyncCheck }),
    hadDisklessWriter: peerDevice['had-diskless-writer'] === 'yes',
    ...(peerDevice['dropped-marks'] === 'yes' && { hasDroppedMarks: true }),
    ...(connection['stepped-down'] === 'yes' && { hasSteppedDown: true }),
  }
}

/** Parses a field that is either `no` or a comma-separated list of reasons. */
function parseReasons(value: string | undefined): readonly string[] {
  return value === undefined || value === 'no' ? [] : value.split(',')
}

function parseCount(value: string | undefined): number {
  return Number(value ?? 0) || 0
}
