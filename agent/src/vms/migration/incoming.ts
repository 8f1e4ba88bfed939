/**
 * The target side of live migration. Only the source node of an expected VM can connect, only to
 * libvirt, and only for that migration. The received VM stays paused until the source confirms that
 * its copy is gone.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { MigrationOrder } from '@keelson/shared/node-items'
import type { Clock } from '@keelson/shared/runtime'
import type { PeerCredentials, PeerListener, PeerUpstream } from '../../connection/peers/index.ts'
import { type Libvirt, tapDeviceName } from '../libvirt/index.ts'
import type { TargetReadiness } from '../migration-state.ts'
import type { VmSwitchPorts } from '../ports.ts'
import type { VmRecordStore } from '../records.ts'
import { type VmSpec, volumesOf } from '../spec.ts'
import type { VmSystem } from '../system.ts'
import {
  type DirectOffer,
  type MigrationReservation,
  reserveDirectMigration,
} from './direct-target.ts'
import { createRpcFilter, watchPrepare } from './rpc-filter.ts'
import type { MigrationSockets } from './sockets.ts'
import type { TlsDirectory } from './tls-directory.ts'

export interface IncomingMigrationOptions {
  readonly libvirt: Libvirt
  readonly libvirtUri: string
  readonly records: VmRecordStore
  readonly plugs: VmSwitchPorts
  readonly tlsDirectory: TlsDirectory
  readonly clock: Clock
  readonly system: VmSystem
  readonly sockets: MigrationSockets
  readonly proof: () => Promise<PeerCredentials>
  /** Whether DRBD has yet to promote the volume on this node. */
  readonly isSecondary: (volume: string) => boolean
  /** Runs a task with exclusive access to a VM. */
  readonly run: <T>(uid: string, task: () => Promise<T>) => Promise<T>
  readonly onNews: (uid: string) => void
  readonly warn: (error: unknown) => void
}

/** A VM that is to migrate to this node. */
export interface ExpectedVm {
  readonly uid: string
  readonly spec: VmSpec
  readonly order: Extract<MigrationOrder, { role: 'Arrives' }>
}

/** All migrations to this node. */
export interface IncomingMigrations {
  /** Replaces the set of VMs that may migrate to this node. */
  expect(vms: readonly ExpectedVm[]): void
  /** Whether another node is migrating the VM here, or may still hand it over. */
  isIncoming(uid: string): boolean
  /** Whether the source is connected to libvirt for the VM. `onNews` is called when that ends. */
  isTransferring(uid: string): boolean
  stop(): Promise<void>
}

interface IncomingVm extends ExpectedVm {
  /** The migration is no longer in the desired state. */
  isOver: boolean
  /** The number of open connections from the source node to libvirt. */
  connectionCount: number
  /** When such a connection last closed, in epoch milliseconds. */
  disconnectedAt: number
  reservation?: MigrationReservation
}

/** Time allowed for the source node to make contact again, as after an agent restart. */
const SOURCE_GRACE_MS = 15_000

/**
 * Creates the target side of live migration. While VMs are expected, it serves their source nodes'
 * requests: to prepare for a VM, to connect to libvirt for the transfer, and to take the VM over.
 */
export function createIncomingMigrations(options: IncomingMigrationOptions): IncomingMigrations {
  const {
    clock,
    libvirt,
    records,
    onNews: reconcileVm,
    plugs: switchPorts,
    proof: loadCredentials,
    run: withVmLock,
    sockets,
    system,
    warn,
  } = options

  const guests = new Map<string, IncomingVm>()
  const shutdown = new AbortController()
  let listener: Promise<PeerListener | undefined> = Promise.resolve(undefined)
  let address = ''

  /** Whether the VM's source node is connected, or was so recently that it may still hand over. */
  const isIncoming = (uid: string) => {
    const guest = guests.get(uid)
    return (
      guest !== undefined &&
      (guest.connectionCount > 0 || clock.now() < guest.disconnectedAt + SOURCE_GRACE_MS)
    )
  }

  /** Parses a request path into the VM and the action. Only the VM's source node is allowed. */
  function authorizeRequest(node: string, path: string): readonly [IncomingVm, string] {
    const [, uid = '', action = ''] = /^\/machines\/([\da-f-]{36})\/(\w+)$/.exec(path) ?? []
    const guest = guests.get(uid)
    if (guest?.order.peer.node === node) return [guest, action]
    throw new KeelsonError('PERMISSION_DENIED', 'the target node does not expect this VM yet')
  }

  /** The VM's interfaces on Open vSwitch bridges, as opposed to Linux kernel bridges. */
  async function interfacesOnOvs({ interfaces }: VmSpec): Promise<VmSpec['interfaces']> {
    const bridges = await system.kernelBridges(interfaces)
    return interfaces.filter(({ bridge }) => !bridges.has(bridge))
  }

  /**
   * Prepares the disks, the switch ports and the record that an incoming VM needs. Returns the
   * sizes of its volumes on this node, which the source compares with its own.
   */
  async function prepareTarget({ order, spec, uid }: IncomingVm): Promise<TargetReadiness> {
    const [observed, record] = await Promise.all([
      libvirt.inspect(uid, shutdown.signal),
      records.read(uid),
    ])

    // `takenAt` is set once this node has taken the VM over from the source.
    if (record.arrival?.takenAt !== undefined) {
      throw new KeelsonError('ALREADY_EXISTS', 'the VM is already running on the target node')
    }

    // `until` ends the period in which both nodes may use the volumes.
    if (clock.now() >= (order.until ?? Number.POSITIVE_INFINITY)) {
      throw new KeelsonError(
        'UNAVAILABLE',
        "the VM's volumes may no longer be used on the target node",
      )
    }

    // Wait until DRBD has promoted all volumes here. Once the transfer runs, the source would take
    // a Secondary volume on this node for a demotion, and abort the migration.
    const secondary = volumesOf(spec).find(options.isSecondary)
    if (secondary !== undefined) {
      throw new KeelsonError('UNAVAILABLE', `waits for volume ${secondary} to become primary`)
    }

    // A domain left by an earlier attempt has outdated memory.
    if (observed && observed.power.is !== 'Off') await libvirt.call(shutdown.signal, 'destroy', uid)

    for (const disk of spec.disks) await system.prepareIncomingDisk(disk)
    await system.createConsoleDirectory()

    const nics = await interfacesOnOvs(spec)
    await switchPorts.plug(nics, shutdown.signal)

    // `links` lists the tap devices whose switch ports must be cleaned up later.
    await records.write(uid, { arrival: { from: order.peer.node }, links: nics.map(tapDeviceName) })
    return { sizesBytes: Object.fromEntries(await system.volumeSizes(volumesOf(spec))) }
  }

  /**
   * Handles the source's confirmation that its QEMU is gone: records this node as the VM's owner,
   * and resumes the paused guest. A repeated call does nothing. The guest is down meanwhile, so
   * libvirt is queried only after an error.
   */
  async function takeOver({ order, spec, uid }: IncomingVm): Promise<undefined> {
    const record = await records.read(uid)
    if (!record.arrival) throw new KeelsonError('NOT_FOUND', 'the VM is not on the target node')
    if (record.arrival.takenAt !== undefined) return

    const { startedAt = clock.now() } = order

    // The guest keeps its start time. Copying the spec's `starts` counter shows that no restart is
    // pending, and the count of unrequested exits (`ends`) begins again.
    const { starts = 0 } = spec
    const arrival = { ...record.arrival, takenAt: clock.now() }
    const bootId = await system.bootId()
    await records.write(uid, { ...record, bootId, startedAt, starts, ends: 0, arrival })

    await libvirt.call(shutdown.signal, 'resume', uid).catch(async (error) => {
      const observed = await libvirt.inspect(uid, shutdown.signal)
      // If the domain is still active, the planner retries the resume.
      if (observed && observed.power.is !== 'Off') return warn(error)

      // The migrated domain is gone, so undo the takeover.
      await records.write(uid, record)
      throw new KeelsonError('NOT_FOUND', 'the VM is not on the target node')
    })

    // The handover is complete, so it must not wait for Open vSwitch or fail because of it.
    void interfacesOnOvs(spec)
      .then((interfaces) => switchPorts.setUp(interfaces, shutdown.signal))
      .catch(warn)
  }

  /**
   * Throws NOT_FOUND unless this node has already taken the VM over. The source asks this when a
   * handover is no longer safe, to learn whether an earlier handover request got through.
   */
  async function requireTakenOver({ uid }: IncomingVm): Promise<undefined> {
    if ((await records.read(uid)).arrival?.takenAt === undefined) {
      throw new KeelsonError('NOT_FOUND', 'the VM is not running on the target node')
    }
  }

  /**
   * Throws if the VM's migration is no longer requested, or this node has already taken it over.
   */
  async function checkExpected(guest: IncomingVm): Promise<void> {
    const { arrival } = await records.read(guest.uid)
    if (guest.isOver || arrival?.takenAt !== undefined) {
      throw new KeelsonError('FAILED_PRECONDITION', 'the incoming migration was cancelled')
    }
  }

  /**
   * Reserves a port and certificates for a direct QEMU-to-QEMU transfer, replacing the VM's earlier
   * reservation. Returns the port and client credentials for the source.
   */
  async function reserveDirectTransfer(guest: IncomingVm): Promise<DirectOffer> {
    await checkExpected(guest)
    await guest.reservation?.release()
    guest.reservation = await reserveDirectMigration(
      guest.order.address,
      options.tlsDirectory,
      clock,
    )

    return guest.reservation.offer
  }

  /**
   * Opens a connection to the local libvirt on behalf of the VM's source node. Returns it with a
   * filter that lets only migration calls through.
   */
  async function connectToLibvirt(guest: IncomingVm): Promise<PeerUpstream> {
    await checkExpected(guest)

    const socket = sockets.connect(await sockets.findLibvirtSocket(options.libvirtUri))

    // A reservation for a direct QEMU-to-QEMU transfer holds a port and the node's certificate
    // directory. `claim` frees only the port, for QEMU to listen on, and `release` frees both.
    const { reservation } = guest

    // Once libvirt has answered the Prepare call, QEMU has loaded its certificates, so the next
    // migration may use the certificate directory.
    const release = (): void => void reservation?.release()
    socket.on('data', watchPrepare(release)).once('close', release)

    guest.connectionCount++
    socket.on('error', warn).once('close', () => {
      guest.connectionCount--
      guest.disconnectedAt = clock.now()
      reconcileVm(guest.uid)
    })

    // QEMU may listen for a direct transfer only if a port is still reserved for it.
    const allowsDirect = reservation?.claim()
    const callFilter = createRpcFilter(allowsDirect)
    return { stream: socket, look: callFilter }
  }

  /**
   * Authorizes a source node's migration request, and dispatches it by its action. All actions
   * except "direct" run under the VM's lock, and then trigger a reconcile of the VM.
   */
  async function answerPeer(node: string, path: string): Promise<object> {
    const [guest, action] = authorizeRequest(node, path)

    // The source asks for a port and certificates to send the memory directly from QEMU to QEMU.
    // Reserving them changes neither the domain nor the VM's record, so it needs no lock.
    if (action === 'direct') return reserveDirectTransfer(guest)

    const handlers: Record<string, (guest: IncomingVm) => Promise<object | undefined>> = {
      expect: prepareTarget,
      take: takeOver,
      taken: requireTakenOver,
    }

    const handler = Object.hasOwn(handlers, action) && handlers[action]
    if (!handler) throw new KeelsonError('UNIMPLEMENTED', `unknown migration request "${action}"`)

    const response = await withVmLock(guest.uid, () => handler(guest))
    reconcileVm(guest.uid)
    return response ?? {}
  }

  /** Moves the listener for source nodes to another address. An empty address closes it. */
  async function listenAt(newAddress: string): Promise<void> {
    if (newAddress === address) return

    address = newAddress

    // Chain onto the previous listener's promise, so that address changes apply in order.
    listener = listener
      .then((previous) => previous?.close())
      .then(async () => {
        if (newAddress === '') return undefined
        return sockets.listenForPeers({
          address: newAddress,
          proof: loadCredentials,
          clock,
          uidOf: (node) =>
            [...guests.values()].find(({ order }) => order.peer.node === node)?.order.peer.uid,
          answer: answerPeer,
          connect: async (node, path) => connectToLibvirt(authorizeRequest(node, path)[0]),
        })
      })
      .catch((error) => {
        warn(error)

        // Forget the address, so that the next call tries again.
        address = ''
        return undefined
      })
  }

  return {
    isIncoming,
    isTransferring: (uid) => (guests.get(uid)?.connectionCount ?? 0) > 0,
    expect(vms) {
      const expectedUids = new Set(vms.map(({ uid }) => uid))

      // Drop the VMs that are no longer expected, unless their source may still hand them over.
      for (const [uid, guest] of guests) {
        guest.isOver = !expectedUids.has(uid)
        if (!guest.isOver) continue

        // An open connection releases its reservation itself, at the latest when it closes.
        if (guest.connectionCount === 0) void guest.reservation?.release()
        if (!isIncoming(uid)) guests.delete(uid)
      }

      for (const vm of vms) {
        // Updated in place, because open connections keep their count in this object.
        const guest = guests.get(vm.uid) ?? { connectionCount: 0, disconnectedAt: 0 }
        guests.set(vm.uid, Object.assign(guest, vm, { isOver: false }))
      }

      // Listen for source nodes only while there is an incoming VM.
      void listenAt([...guests.values()][0]?.order.address ?? '')
    },
    async stop() {
      shutdown.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      for (const { reservation } of guests.values()) await reservation?.release()
      guests.clear()
      await listenAt('')
      await listener
    },
  }
}
