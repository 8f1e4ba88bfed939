/**
 * An engine that runs some of the machines. It has a memory of its own, does what their records ask
 * for in its own time, and tells; what it tells may be old when it arrives.
 */
import { reportVirtualMachineCommand } from '@keelson/coordinator/kinds'
import { type EngineReport, sameData, type VirtualMachine } from '@keelson/shared/model'
import { type Rng, sleep } from '@keelson/shared/runtime'
import { request } from './request.ts'
import type { World } from './world.ts'

const ACTOR = 'user/engine'

/** Runs machines until `signal` aborts. */
export async function runEngine(world: World, signal: AbortSignal): Promise<void> {
  const { clock, rng } = world
  /** Host of each guest. */
  const guests = new Map<string, string>()
  const lastReports = new WeakMap<VirtualMachine, EngineReport | undefined>()
  const isAlive = (node: string): boolean => world.hosts.some(({ name }) => name === node)
  try {
    for (;;) {
      await sleep(clock, 500 + rng.next() * 2_000, signal)

      for (const machine of vmsOf(world)) {
        const { name } = machine.meta
        const told = carryOn(rng, guests, isAlive, machine)
        // The last report left this record as it was. One from another node counts once that node
        // is online, so it is repeated.
        if (told?.node === machine.status.node && sameData(lastReports.get(machine), told)) continue

        lastReports.set(machine, told)
        await request(world, ({ admission }) =>
          reportVirtualMachineCommand(admission, ACTOR, name, told),
        )
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error
  }
}

/** Every second one, as the coordinator knows them; none while there is no coordinator. */
function vmsOf(world: World): VirtualMachine[] {
  const machines = world.state()?.virtualMachines.values() ?? []
  return [...machines].filter(({ meta }) => /[02468]$/.test(meta.name))
}

/** One step towards what the record asks for, and what the engine says then. */
function carryOn(
  rng: Rng,
  guests: Map<string, string>,
  isAlive: (node: string) => boolean,
  { meta, spec, status }: VirtualMachine,
): EngineReport | undefined {
  const { name } = meta
  const dice = rng.next()
  const say = (phase: EngineReport['phase'], message = ''): EngineReport => ({
    name: 'Engine',
    phase,
    message,
    addresses: [],
    node: guests.get(name) ?? '',
  })
  if (meta.deletionRequestedAt !== undefined || spec.runPolicy === 'Halted') {
    if (guests.has(name) && dice < 0.3) return say('Stopping')

    guests.delete(name)
    return meta.deletionRequestedAt === undefined ? say('Stopped') : undefined
  }

  const { node, targetNode } = status
  // A guest on a destroyed node starts again once the VM has another node.
  if (guests.get(name) !== node && !isAlive(guests.get(name) ?? node)) guests.delete(name)

  if (!guests.has(name)) {
    if (node === '') return say('Stopped')
    if (dice < 0.3) return say('Starting')

    guests.set(name, node)
  } else if (targetNode !== '') {
    if (dice < 0.3) return say('Migrating')
    if (dice < 0.4 || !isAlive(targetNode)) return say('Running', `no connection to ${targetNode}`)

    guests.set(name, targetNode)
  }

  return say('Running')
}
