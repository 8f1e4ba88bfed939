/** A running cluster whose guests and applications write, with the safety checks at every step. */
import { type ArchiveKey, archiveKeyOf } from '@keelson/coordinator/store/archive'
import { assert } from '@keelson/shared/errors'
import { type Admin, createAdmin } from './admin.ts'
import type { SimulatedHost } from './host.ts'
import { createInjector, type Injector } from './injector.ts'
import { createMounts, type Mounts } from './mounts.ts'
import { watchSafety } from './safety.ts'
import { setUpWorld } from './set-up.ts'
import { createWorld, type World, type WorldOptions } from './world.ts'

/** What random runs and scripted scenarios have in common. */
export interface Cluster {
  readonly world: World
  readonly admin: Admin
  readonly faults: Injector
  readonly mounts: Mounts
  /** As `cluster init` saves it. */
  readonly archiveKey: ArchiveKey
  host(node: string): SimulatedHost
  /** The nodes on which the VM's guest is running, even if its disks hang. */
  guestsOf(vm: string): string[]
  /** Whether a guest of the VM has just written to each of its disks. */
  isWriting(vm: string): boolean
  /** Runs the clock until the work has ended. */
  complete<T>(work: Promise<T>): Promise<T>
}

/** The longest time between two writes to a disk. */
const WRITE_INTERVAL_MS = 2_000
const CONTACT_MS = 2_000
const SETUP_MS = 3_000
const STEP_MS = 10
const MAX_WORK_MS = 600_000

/** Starts a cluster. It has no real timers or files, so it needs no cleanup. */
export async function startCluster(seed: number, options: WorldOptions): Promise<Cluster> {
  const world = createWorld(seed, { ...options, hasAllDrivers: true })
  const { clock, hosts, rng } = world
  const mounts = createMounts(world)

  function writeEverywhere(): void {
    mounts.write()
    for (const { vms } of world.hosts) vms.write()
    clock.after(rng.next() * WRITE_INTERVAL_MS, writeEverywhere)
  }

  function noteContacts(): void {
    for (const { isConnected, name, promotions } of world.hosts) {
      const isHeard = isConnected() && !world.network.mute.has(name) && world.state()
      if (isHeard) promotions.noteContact(CONTACT_MS)
    }

    clock.after(CONTACT_MS, noteContacts)
  }

  async function complete<T>(work: Promise<T>): Promise<T> {
    let isDone = false
    void Promise.allSettled([work]).then(() => {
      isDone = true
    })

    for (let elapsedMs = 0; !isDone; elapsedMs += STEP_MS) {
      assert(elapsedMs < MAX_WORK_MS, 'no coordinator answers')
      await clock.run(STEP_MS)
    }

    return work
  }

  const runningGuests = ({ vms }: SimulatedHost, vm: string) =>
    [...vms.guests.values()].filter(({ name, pausedBy }) => name === vm && !pausedBy)

  await complete(setUpWorld(world))
  await clock.run(SETUP_MS)
  watchSafety(world, mounts)
  writeEverywhere()
  noteContacts()

  return {
    world,
    mounts,
    archiveKey: archiveKeyOf(world.state()!),
    admin: createAdmin(world, mounts),
    faults: createInjector(world),
    complete,
    host: world.host,
    guestsOf: (vm) => hosts.flatMap((host) => runningGuests(host, vm).map(() => host.name)),
    isWriting(vm) {
      const since = clock.now() - 2 * WRITE_INTERVAL_MS
      return hosts
        .flatMap((host) => runningGuests(host, vm))
        .some(({ disks }) => disks.length > 0 && disks.every(({ writtenAt }) => writtenAt > since))
    },
  }
}
