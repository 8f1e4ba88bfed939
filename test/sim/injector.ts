/** Injects faults that may overlap. A part works again when its last fault has ended. */
import type { MemoryDisk } from '@keelson/coordinator/store'
import { restoredWithoutLog } from '../../coordinator/src/kinds/index.ts'
import { KEEPALIVE } from '../../shared/src/grpc/limits.ts'
import { recordDestruction } from './consent.ts'
import type { SimulatedHost } from './host.ts'
import type { World } from './world.ts'

/** Ends a fault. Further calls do nothing. */
export type Repair = () => void

/** The faults of a world. */
export interface Injector {
  powerOff(node: string): Repair
  /** Guests and DRBD keep running. */
  killAgent(node: string): Repair
  /** The node and its disks never return. */
  destroy(node: string): void
  /** Whether the node is powered off or destroyed. */
  isOff(node: string): boolean

  /** Cuts the node off from the coordinator. */
  cutControl(node: string): Repair
  /** The same, but at first only one direction fails, and neither side gets an error. */
  cutControlOneWay(node: string, direction: 'mute' | 'deaf'): Repair
  delayReports(node: string, delayMs: number): Repair
  /** Cuts the node off from its peers, for DRBD and live migration. */
  cutReplication(node: string): Repair
  cutLink(a: string, b: string): Repair
  /** Drops the packets in one direction. Writes hang until DRBD gives up on the connection. */
  cutLinkOneWay(from: string, to: string): Repair
  /** Cuts both of the node's networks. */
  isolate(node: string): Repair

  slowPool(node: string, delayMs: number): Repair
  /** Some calls to the pool, to DRBD and to the ledger fail, before or after their effect. */
  failDisk(node: string): Repair
  fillPool(node: string): Repair

  stopCoordinator(): Repair
  slowStore(delayMs: number): Repair
  failStore(): Repair
  /**
   * Restarts the coordinator on a copy from `world.disk.clone()`, as a restore without a log does.
   * `isSilent` leaves the marks out, like the rollback of an etcd snapshot.
   */
  restore(backup: MemoryDisk, options?: { readonly isSilent?: boolean }): void

  /** Ends all faults, or selects them by their nodes. Those of the coordinator have none. */
  repair(selects?: (nodes: readonly string[]) => boolean): void
}

/** How long a connection that passes no packets stays up. */
const DETECTION_MS = KEEPALIVE.idleMs + KEEPALIVE.timeoutMs
const RESTART_MS = 500

/** Creates the injector of a healthy world. */
export function createInjector(world: World): Injector {
  const { clock, hosts, network, replication, rng } = world
  const broken = new Map<string, { holders: number; readonly repair: Repair }>()
  const active = new Map<Repair, readonly string[]>()
  const hostOf = (node: string): SimulatedHost => hosts.find(({ name }) => name === node)!

  /** Breaks a part of `nodes` unless it is broken already. */
  function hold(fault: string, nodes: readonly string[], inject: () => Repair): Repair {
    const key = [fault, ...nodes.toSorted()].join(' ')
    if (!broken.has(key)) world.note(`FAULT ${key}`)

    const part = broken.get(key) ?? { holders: 0, repair: inject() }
    broken.set(key, part)
    part.holders++

    function release(): void {
      if (!active.delete(release) || --part.holders > 0) return

      broken.delete(key)
      world.note(`REPAIRED ${key}`)
      part.repair()
    }

    active.set(release, nodes)
    return release
  }

  /** Loses packets until the connection times out or the fault ends. Either breaks it. */
  function cutAfterTimeout(cut: () => Repair): Repair {
    let repair: Repair | undefined
    const timer = clock.after(rng.next() * DETECTION_MS, () => {
      repair = cut()
    })

    return () => {
      timer.cancel()
      repair ??= cut()
      repair()
    }
  }

  function startCoordinator(): void {
    if (broken.has('coordinator down')) return

    world.startCoordinator().catch(() => clock.after(RESTART_MS, startCoordinator))
  }

  const unpowered = new Set<string>()

  const faults: Injector = {
    killAgent: (node) =>
      hold('dead agent', [node], () => {
        hostOf(node).crash()
        return hostOf(node).start
      }),
    powerOff: (node) =>
      hold('power off', [node], () => {
        hostOf(node).reboot()
        unpowered.add(node)
        return all([faults.killAgent(node), () => unpowered.delete(node)])
      }),
    isOff: (node) => unpowered.has(node) || !world.hosts.some(({ name }) => name === node),
    destroy(node) {
      recordDestruction(world, hostOf(node))
      hostOf(node).destroy()
      world.hosts = world.hosts.filter(({ name }) => name !== node)
    },

    cutControl: (node) =>
      hold('control cut', [node], () => {
        network.cut.add(node)
        network.disconnect(node)
        return () => network.cut.delete(node)
      }),
    cutControlOneWay: (node, direction) =>
      hold(`control ${direction}`, [node], () => {
        network[direction].add(node)
        const reconnect = cutAfterTimeout(() => faults.cutControl(node))
        return all([reconnect, () => network[direction].delete(node)])
      }),
    delayReports: (node, delayMs) =>
      hold('delayed reports', [node], () => {
        network.reportDelays.set(node, delayMs)
        return () => network.reportDelays.delete(node)
      }),
    cutReplication(node) {
      replication.isolate(node)
      return all(hosts.flatMap(({ name }) => (name === node ? [] : faults.cutLink(node, name))))
    },
    cutLink: (a, b) =>
      hold('link cut', [a, b], () => {
        replication.setLink(a, b, false)
        return () => replication.setLink(a, b, true)
      }),
    cutLinkOneWay: (from, to) =>
      hold(`packets from ${from} lost on link`, [from, to], () => {
        if (!replication.isLinked(from, to)) return faults.cutLink(from, to)

        replication.dropPackets(from, to)
        return cutAfterTimeout(() => faults.cutLink(from, to))
      }),
    isolate: (node) => all([faults.cutControl(node), faults.cutReplication(node)]),

    slowPool: (node, delayMs) =>
      hold('slow pool', [node], () => override(hostOf(node), 'poolDelayMs', delayMs)),
    failDisk: (node) =>
      hold('failing disk', [node], () => override(hostOf(node), 'diskFaults', 0.3)),
    fillPool: (node) => hold('full pool', [node], () => override(hostOf(node), 'isPoolFull', true)),

    stopCoordinator: () =>
      hold('coordinator down', [], () => {
        world.crashCoordinator()
        return startCoordinator
      }),
    slowStore: (delayMs) => hold('slow store', [], () => override(world, 'storeDelayMs', delayMs)),
    failStore: () => hold('failing store', [], () => override(world, 'storeFaults', 0.2)),
    restore(backup, { isSilent = false } = {}) {
      const restart = faults.stopCoordinator()
      world.note('FAULT older cluster state restored')

      const { disk } = world
      world.diskBeforeRestore = disk.clone()

      const edit = restoredWithoutLog({ keepsTokens: false })
      const modRevision = ++disk.revision
      disk.records.clear()

      for (const [key, record] of backup.records) {
        const value = isSilent ? record.value : edit(key, record.value)
        if (value !== undefined) disk.records.set(key, { ...record, modRevision, value })
      }

      clock.after(RESTART_MS, restart)
    },

    repair(selects = () => true) {
      for (const [repair, nodes] of [...active]) {
        if (selects(nodes)) repair()
      }
    },
  }

  return faults
}

/** Ends several faults together. */
export function all(repairs: readonly Repair[]): Repair {
  return () => {
    for (const repair of repairs) repair()
  }
}

function override<T, K extends keyof T>(target: T, key: K, value: T[K]): Repair {
  const before = target[key]
  target[key] = value

  return () => {
    target[key] = before
  }
}
