/**
 * Applies `drbdsetup events2` events to an in-memory model of DRBD's resources, devices and peers.
 * Fields that only newer modules have are optional. Sizes are in bytes. Pure, but for the state it
 * holds.
 */
import type { DrbdEvent, EventObject, Fields } from './events.ts'

/** One resource in the kernel; all of ours have one volume. */
export interface KernelResource {
  readonly name: string
  /** `Primary` or `Secondary`. */
  readonly role: string
  /** Why writes are held back; empty if they are not. */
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
  /** Requests to the backing device under way. */
  readonly lowerPending: number
  /** Application requests that DRBD has accepted and not completed. */
  readonly upperPending: number
}

/** The known state of a peer node. */
export interface KernelPeer {
  /** 0 for the one peer of 8.4, which has no numbers. */
  readonly nodeId: number
  /** The name in the configuration, or `ONLY_PEER`. */
  readonly name: string
  readonly connection: string
  readonly role: string
  readonly disk: string
  readonly replication: string
  /** Why copying waits: `user`, `peer`, `dependency`; empty if it does not. */
  readonly syncSuspended: readonly string[]
  readonly outOfSyncBytes: number
  /** Writes on their way there, or not yet written there. */
  readonly inFlight: number
  /** The peer is intentionally diskless: a client or a tiebreaker. */
  readonly isClient?: boolean
  /** No online verify has run on this connection, so no out-of-sync block is the result of one. */
  readonly isUnverified?: boolean
  /** Out-of-sync blocks may be this node's own writes: no resync has run since it was Primary. */
  readonly mayLackLocalWrites?: boolean
}

/** What 8.4 calls its one peer, if anything; it forgets the peer when it gives up a connection. */
export const ONLY_PEER = 'peer'

/** Kernel state by resource name. */
export interface KernelState {
  /** Takes in one event. */
  apply(event: DrbdEvent): void
  /**
   * Applies only the counters of an event read outside the stream, because its states may be older
   * than the stream's.
   */
  applyNumbers(event: DrbdEvent): void
  /** False until the first complete account. */
  isComplete(): boolean
  find(name: string): KernelResource | undefined
  names(): readonly string[]
}

const NUMBERS: ReadonlySet<string> = new Set([
  'ap-in-flight',
  'lower-pending',
  'out-of-sync',
  'pending',
  'size',
  'unacked',
])

/** Fields of one resource's objects by key, such as `peer-device 1`. */
type Objects = Map<string, Fields>

/** An empty state that waits for events. */
export function createKernelState(): KernelState {
  const resources = new Map<string, Objects>()
  const built = new Map<string, KernelResource>()
  let complete = false
  return {
    apply(event) {
      if (event.kind === 'complete') complete = true

      if (event.kind === 'rename') {
        const objects = resources.get(event.resource)
        if (objects) resources.set(event.newName, objects)

        resources.delete(event.resource)
        built.delete(event.resource)
      }

      if (!('object' in event)) return

      built.delete(event.resource)
      applyTo(resources, event)
    },
    applyNumbers(event) {
      if (!('object' in event)) return

      const key = keyOf(event)
      const known = resources.get(event.resource)?.get(key)
      // The numbers of a resync that has ended since would look like unsent writes.
      if (known === undefined || known.replication !== event.fields.replication) return

      const numbers = Object.entries(event.fields).filter(([name]) => NUMBERS.has(name))
      resources.get(event.resource)?.set(key, { ...known, ...Object.fromEntries(numbers) })
      built.delete(event.resource)
    },
    isComplete: () => complete,
    find(name) {
      const objects = resources.get(name)
      if (objects === undefined || !objects.has('resource ')) return undefined

      const resource = built.get(name) ?? build(name, objects)
      built.set(name, resource)
      return resource
    },
    names: () => [...resources.keys()],
  }
}

type StateEvent = Extract<DrbdEvent, { object: EventObject }>

function keyOf({ object, fields }: StateEvent): string {
  return `${object} ${fields['peer-node-id'] ?? ''}`
}

function applyTo(resources: Map<string, Objects>, event: StateEvent): void {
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
    const before = kind === 'change' ? objects.get(key) : undefined
    objects.set(key, { ...before, ...fields, ...verifyHistory(event) })
    trackLocalWrites(objects, event)
  }

  resources.set(resource, objects)
}

/** The kernel does not report why a block is out of sync, so this is derived from its events. */
function verifyHistory({ kind, fields }: StateEvent): Fields {
  if (fields.replication?.startsWith('Verify')) return { unverified: 'no' }

  const isDrbd9 = (fields['conn-name'] ?? ONLY_PEER) !== ONLY_PEER
  const isClean = fields['out-of-sync'] === '0'

  // DRBD 8.4 keeps the marks of a verify across a reconnect.
  const resetsMarks = fields.replication === 'Off' && (isClean || isDrbd9)
  return (kind === 'exists' && isClean) || resetsMarks ? { unverified: 'yes' } : {}
}

/** Notes on each peer whether it is known to have all writes that were made on this node. */
function trackLocalWrites(objects: Objects, event: StateEvent): void {
  const { kind, fields } = event
  const isPrimary = objects.get('resource ')?.role === 'Primary'
  const isOverwritten = fields.disk === 'Inconsistent'
  const isCaughtUp =
    fields.replication?.startsWith('Sync') ||
    (fields['out-of-sync'] === '0' && (kind === 'exists' || fields.replication === 'Established'))

  for (const [key, peer] of objects) {
    if (!key.startsWith('peer-device ')) continue

    if (isPrimary || isOverwritten || (isCaughtUp && key === keyOf(event))) {
      objects.set(key, { ...peer, 'local-writes': isPrimary ? 'yes' : 'no' })
    }
  }
}

function build(name: string, objects: Objects): KernelResource {
  const resource = objects.get('resource ') ?? {}
  const device = objects.get('device ')
  const connections = [...objects].filter(([key]) => key.startsWith('connection '))
  return {
    name,
    role: resource.role ?? 'Unknown',
    suspended: reasons(resource.suspended),
    forcesIoFailures: resource['force-io-failures'] === 'yes',
    device: device && buildDevice(device),
    peers: connections.map(([key, connection]) =>
      buildPeer(connection, objects.get(key.replace('connection', 'peer-device')) ?? {}),
    ),
  }
}

function buildDevice(device: Fields): KernelDevice {
  return {
    minor: count(device.minor),
    disk: device.disk ?? 'Diskless',
    sizeBytes: count(device.size) * 1024,
    quorum: device.quorum === undefined ? undefined : device.quorum === 'yes',
    lowerPending: count(device['lower-pending']),
    upperPending: count(device['upper-pending']),
  }
}

function buildPeer(connection: Fields, device: Fields): KernelPeer {
  return {
    nodeId: count(connection['peer-node-id']),
    // The name of the single peer in 8.4, which is unnamed while disconnected.
    name: connection['conn-name'] ?? ONLY_PEER,
    connection: connection.connection ?? 'StandAlone',
    role: connection.role ?? 'Unknown',
    disk: device['peer-disk'] ?? 'DUnknown',
    replication: device.replication ?? 'Off',
    syncSuspended: reasons(device['resync-suspended']),
    outOfSyncBytes: count(device['out-of-sync']) * 1024,
    inFlight: count(device.pending) + count(device.unacked) + count(connection['ap-in-flight']),
    isClient: device['peer-client'] === 'yes',
    isUnverified: device.unverified === 'yes',
    mayLackLocalWrites: device['local-writes'] !== 'no',
  }
}

/** `no`, or reasons with commas between them. */
function reasons(value: string | undefined): readonly string[] {
  return value === undefined || value === 'no' ? [] : value.split(',')
}

function count(value: string | undefined): number {
  return Number(value ?? 0) || 0
}
