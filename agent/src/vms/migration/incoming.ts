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
  /** All that are to come now. */
  expect(vms: readonly ExpectedVm[]): void
  /** Whether another node is migrating the VM here, or may still hand it over. */
  isIncoming(uid: string): boolean
  /** Whether it is copied at this moment; the end of that is news. */
  isCopied(uid: string): boolean
  /** Set if the source's agent is too old to migrate directly, or to report that. */
  relayReason(uid: string): string | undefined
  stop(): Promise<void>
}

interface Guest extends ExpectedVm {
  /** It was announced, and is not any more. */
  isOver: boolean
  ways: number
  /** When the last of them ended, in epoch milliseconds. */
  quietSince: number
  reservation?: MigrationReservation
  relayReason?: string | undefined
}

/** Time allowed for the source node to make contact again, as after an agent restart. */
const WORD_MS = 15_000

/** Creates the target side of a node. */
export function createIncomingMigrations(options: IncomingMigrationOptions): IncomingMigrations {
  const { clock, libvirt, records, onNews, plugs, proof, run, sockets, system, warn } = options
  const guests = new Map<string, Guest>()
  const signal = new AbortController()
  let door: Promise<PeerListener | undefined> = Promise.resolve(undefined)
  let address = ''

  const isIncoming = (uid: string) => {
    const guest = guests.get(uid)
    return guest !== undefined && (guest.ways > 0 || clock.now() < guest.quietSince + WORD_MS)
  }

  /** The guest that `node` speaks of, and what it says of it. */
  function guestOf(node: string, path: string): readonly [Guest, string] {
    const [, uid = '', word = ''] = /^\/machines\/([\da-f-]{36})\/(\w+)$/.exec(path) ?? []
    const guest = guests.get(uid)
    if (guest?.order.peer.node === node) return [guest, word]
    throw new KeelsonError('PERMISSION_DENIED', 'the target node does not expect this VM yet')
  }

  async function switchedInterfaces({ interfaces }: VmSpec): Promise<VmSpec['interfaces']> {
    const bridges = await system.kernelBridges(interfaces)
    return interfaces.filter(({ bridge }) => !bridges.has(bridge))
  }

  /** Has everything ready that the guest finds here. */
  async function makeReady({ order, spec, uid }: Guest): Promise<TargetReadiness> {
    const [observed, record] = await Promise.all([
      libvirt.look(uid, signal.signal),
      records.read(uid),
    ])
    if (record.arrival?.takenAt !== undefined) {
      throw new KeelsonError('ALREADY_EXISTS', 'the VM is already running on the target node')
    }

    if (clock.now() >= (order.until ?? Number.POSITIVE_INFINITY)) {
      throw new KeelsonError(
        'UNAVAILABLE',
        "the VM's volumes may no longer be used on the target node",
      )
    }

    // The source ends the migration if it finds this node secondary, which then means a demotion.
    const secondary = volumesOf(spec).find(options.isSecondary)
    if (secondary !== undefined) {
      throw new KeelsonError('UNAVAILABLE', `waits for volume ${secondary} to become primary`)
    }

    // What is left of an earlier try is older than the guest by now.
    if (observed && observed.power.is !== 'Off') await libvirt.call(signal.signal, 'destroy', uid)

    for (const disk of spec.disks) await system.prepareIncomingDisk(disk)
    await system.createConsoleDirectory()

    const own = await switchedInterfaces(spec)
    await plugs.plug(own, signal.signal)
    await records.write(uid, { arrival: { from: order.peer.node }, links: own.map(tapDeviceName) })
    return { sizesBytes: Object.fromEntries(await system.volumeSizes(volumesOf(spec))) }
  }

  /** This node now owns the VM. It is paused until then, so no query is repeated. */
  async function take({ order, spec, uid }: Guest): Promise<undefined> {
    const before = await records.read(uid)
    if (!before.arrival) throw new KeelsonError('NOT_FOUND', 'the VM is not on the target node')
    if (before.arrival.takenAt !== undefined) return

    const { startedAt = clock.now() } = order
    const { starts = 0 } = spec
    const arrival = { ...before.arrival, takenAt: clock.now() }
    const bootId = await system.bootId()
    await records.write(uid, { ...before, bootId, startedAt, starts, ends: 0, arrival })
    await libvirt.call(signal.signal, 'resume', uid).catch(async (error) => {
      const observed = await libvirt.look(uid, signal.signal)
      // If the VM exists, it is resumed like any other migrated VM.
      if (observed && observed.power.is !== 'Off') return warn(error)

      await records.write(uid, before)
      throw new KeelsonError('NOT_FOUND', 'the VM is not on the target node')
    })

    // The handover is complete, so it neither waits for the switch nor fails with it.
    void switchedInterfaces(spec)
      .then((interfaces) => plugs.setUp(interfaces, signal.signal))
      .catch(warn)
  }

  /** Called by a source node that may already have handed the VM over, but would not do so now. */
  async function taken({ uid }: Guest): Promise<undefined> {
    if ((await records.read(uid)).arrival?.takenAt === undefined) {
      throw new KeelsonError('NOT_FOUND', 'the VM is not running on the target node')
    }
  }

  async function checkExpected(guest: Guest): Promise<void> {
    const { arrival } = await records.read(guest.uid)
    if (guest.isOver || arrival?.takenAt !== undefined) {
      throw new KeelsonError('FAILED_PRECONDITION', 'the incoming migration was cancelled')
    }
  }

  async function offerDirect(guest: Guest): Promise<DirectOffer> {
    await checkExpected(guest)
    await guest.reservation?.release()
    guest.reservation = await reserveDirectMigration(
      guest.order.address,
      options.tlsDirectory,
      clock,
    )

    return guest.reservation.offer
  }

  async function connect(guest: Guest, endpoint: string): Promise<PeerUpstream> {
    await checkExpected(guest)
    const socket = sockets.connect(await sockets.findLibvirtSocket(options.libvirtUri))
    const { order, reservation } = guest
    const release = (): void => void reservation?.release()
    socket.on('data', watchPrepare(release)).once('close', release)

    // Agents before 0.4.0 connect to "libvirt", later ones to "rpc".
    const isOldSource = endpoint === 'libvirt'
    guest.relayReason = isOldSource ? `the agent on ${order.peer.node} needs an upgrade` : undefined
    if (isOldSource) onNews(guest.uid)

    guest.ways++
    socket.on('error', warn).once('close', () => {
      guest.ways--
      guest.quietSince = clock.now()
      onNews(guest.uid)
    })

    return { stream: socket, look: createRpcFilter(reservation?.claim()) }
  }

  async function setDoor(next: string): Promise<void> {
    if (next === address) return

    address = next
    const before = door
    door = before
      .then((open) => open?.close())
      .then(async () => {
        if (next === '') return undefined
        return sockets.listenForPeers({
          address: next,
          proof,
          clock,
          uidOf: (node) =>
            [...guests.values()].find(({ order }) => order.peer.node === node)?.order.peer.uid,
          async answer(node, path) {
            const [guest, word] = guestOf(node, path)
            if (word === 'direct') return offerDirect(guest)

            const words: Record<string, (guest: Guest) => Promise<object | undefined>> = {
              expect: makeReady,
              take,
              taken,
            }

            const act = words[word]
            if (!act) throw new KeelsonError('UNIMPLEMENTED', `unknown migration request "${word}"`)

            const answer = await run(guest.uid, () => act(guest))
            onNews(guest.uid)
            return answer ?? {}
          },
          connect: async (node, path) => connect(...guestOf(node, path)),
        })
      })
      .catch((error) => {
        warn(error)
        address = ''
        return undefined
      })
  }

  return {
    isIncoming,
    isCopied: (uid) => (guests.get(uid)?.ways ?? 0) > 0,
    relayReason: (uid) => guests.get(uid)?.relayReason,
    expect(vms) {
      const named = new Set(vms.map(({ uid }) => uid))
      for (const [uid, guest] of guests) {
        guest.isOver = !named.has(uid)
        if (!guest.isOver) continue

        guest.relayReason = undefined
        if (guest.ways === 0) void guest.reservation?.release()
        if (!isIncoming(uid)) guests.delete(uid)
      }

      for (const one of vms) {
        // Ways that are open count themselves in this very record.
        const guest = guests.get(one.uid) ?? { ways: 0, quietSince: 0 }
        guests.set(one.uid, Object.assign(guest, one, { isOver: false }))
      }

      void setDoor([...guests.values()][0]?.order.address ?? '')
    },
    async stop() {
      signal.abort(new KeelsonError('CANCELLED', 'the agent is stopping'))
      for (const { reservation } of guests.values()) await reservation?.release()
      guests.clear()
      await setDoor('')
      await door
    },
  }
}
