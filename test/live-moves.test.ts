/**
 * A guest that changes hosts runs on one of them at most, and never goes on from an earlier moment:
 * the coordinator's decisions and the agents' plans, in any order, with everything that may fail in
 * between. What libvirt and the network do is played. SEEDS has more runs, SEED one of them.
 */

import { type DesiredItem, NO_RULES, type ObservedItem, sameData } from '@keelson/shared/model'
import { decodeItem, specField } from '@keelson/shared/node-items'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import type { DomainPowerState } from '../agent/src/vms/libvirt/domain-state.ts'
import { planMigration } from '../agent/src/vms/migration/plan.ts'
import type { OutgoingMigrationState } from '../agent/src/vms/migration-state.ts'
import type { VmPlan, VmPlanInput } from '../agent/src/vms/plan-context.ts'
import type { VmRunRecord } from '../agent/src/vms/records.ts'
import { deriveDesiredState } from '../coordinator/src/nodes/dispatch/index.ts'
import {
  createPopulatedWorld,
  helloOf,
  pendingAssignments,
  reportOf,
  vmSpec,
} from '../coordinator/src/testing/index.ts'

const SEEDS = Number(process.env.SEEDS ?? 60)
const FROM = Number(process.env.SEED ?? 1)
const STEPS = 250
/** How long agents wait for a word, and for an answer to it. */
const WORD_MS = 15_000
const SILENCE_MS = 120_000

/** What a host has of the machine. */
interface Host {
  readonly name: string
  item: DesiredItem | undefined
  notes: VmRunRecord
  /** `moment` is how far the guest had got when it was last seen to run. */
  domain: { power: DomainPowerState; moment: number } | undefined
  trip:
    | {
        to: Host
        id: string
        stage: 'Asks' | 'Copies' | 'Speaks' | 'Over'
        is: OutgoingMigrationState['is']
      }
    | undefined
  quietSince: number
  fate: VmPlan | undefined
}

function play(seed: number) {
  const rng = seededRng(seed)
  const world = createPopulatedWorld()
  const { state } = world
  const story: string[] = []
  let moment = 0
  let arrivals = 0
  const pick = <T>(all: readonly T[]): T => all[Math.floor(rng.next() * all.length)]!

  const attempt = (act: () => unknown) => {
    try {
      act()
    } catch (error) {
      if ((error as { code?: string }).code === undefined) throw error
    }
  }

  const capabilities = ['file', 'kvm', 'machine', 'machine-move']
  const hosts = ['n1', 'n2', 'n3'].map((name): Host => {
    world.run('RecordHello', name, { hello: helloOf(name, { capabilities }), address: '' })
    const nothing = { item: undefined, domain: undefined, trip: undefined, fate: undefined }
    return { ...nothing, name, notes: {}, quietSince: 0 }
  })

  const rules = { ...NO_RULES, nodes: hosts.map(({ name }) => name) }
  const spec = vmSpec({ rules })
  world.run('CreateVirtualMachine', 'web', { name: 'web', labels: {}, spec, volumeUids: [] })

  const isOn = ({ domain }: Host) => domain?.power.is === 'Running'

  const start = (host: Host, from: number) => {
    expect(from, 'the moment from which the guest goes on').toBe(moment)
    host.domain = { power: { is: 'Running' }, moment }
  }

  const orderOf = ({ item }: Host) => specField('machine', item?.spec ?? {}, 'move')
  const isIncoming = (host: Host) =>
    hosts.some(({ trip }) => trip?.to === host && ['Copies', 'Speaks'].includes(trip.stage)) ||
    world.now() < host.quietSince + WORD_MS

  function planFor(host: Host): VmPlan | undefined {
    const { domain, item, notes, trip } = host
    const order = orderOf(host)
    const id = order?.role === 'Leaves' ? order.id : ''
    const isKnown = trip && (trip.id === id || trip.is === 'UnderWay')
    const observed = domain && { power: domain.power, metadata: {} }
    return planMigration({
      order,
      observed,
      record: notes,
      now: world.now(),
      isIncoming: isIncoming(host),
      wanted: item?.intent === 'Present' ? {} : undefined,
      outgoing: isKnown ? { is: trip.is, message: 'a trip' } : undefined,
    } as unknown as VmPlanInput)
  }

  /** An agent looks, plans and acts once. */
  function act(host: Host): void {
    if (!host.item) return

    const plan = planFor(host)
    host.fate = plan

    const { intent, spec } = host.item
    const step = plan?.step
    if (step?.type === 'Depart' && host.trip?.is !== 'UnderWay') {
      const to = hosts.find(({ name }) => name === step.peer.node)!
      host.trip = { to, id: step.id, stage: host.domain ? 'Asks' : 'Speaks', is: 'UnderWay' }
    } else if (step?.type === 'TakeOver' || step?.type === 'Resume') {
      start(host, host.domain!.moment)
    } else if (step?.type === 'SwitchOff') {
      host.domain = undefined
    } else if (step) {
      host.notes = {}
    }

    if (plan) return

    const isWanted = intent === 'Present' && decodeItem('machine', 'spec', spec).isRunning
    if (isWanted && !isOn(host)) start(host, moment)

    // It may be killed before it has written that down.
    if (isWanted && rng.next() < 0.9) host.notes = {}
    if (!isWanted) Object.assign(host, { domain: undefined, notes: {} })

    const running = { phase: 'Ready', state: 'Running', message: '' } as const
    host.fate = isWanted ? running : { ...running, phase: 'Absent', state: 'Stopped' }
    if (intent === 'Present' && !isWanted) host.fate = { ...running, state: 'Stopped' }
  }

  /** The guest that leaves a host gets further, or does not. */
  function travel(host: Host, mayFail: boolean): void {
    const { trip } = host
    if (trip?.is !== 'UnderWay') return

    const { to } = trip
    const order = orderOf(to)
    const isLetIn = order?.role === 'Arrives' && order.peer.node === host.name
    const end = (is: OutgoingMigrationState['is']) => Object.assign(trip, { stage: 'Over', is })
    const own = orderOf(host)
    const isCalledBack = own?.role !== 'Leaves' || own.id !== trip.id
    if (isCalledBack && trip.stage === 'Asks') {
      end('GivenUp')
    } else if (trip.stage === 'Asks') {
      if (!isLetIn || to.notes.arrival?.takenAt !== undefined) return

      Object.assign(to, { domain: undefined, notes: { arrival: { from: host.name } } })
      host.notes = { leaving: { node: to.name, uid: '', address: '' } }
      trip.stage = 'Copies'
    } else if (trip.stage === 'Copies') {
      const outcome = mayFail ? pick(['whole', 'whole', 'broken', 'unheard'] as const) : 'whole'
      to.quietSince = world.now()
      if (!isOn(host)) return void end('GivenUp')

      if (outcome !== 'broken' && to.notes.arrival && !to.domain) {
        to.domain = { power: { is: 'Paused', by: 'Person' }, moment }
      }

      // The other side had it whole, and its answer was lost: the guest goes on where it was.
      if (outcome !== 'whole' || !to.domain) return void end('GivenUp')

      host.domain = undefined
      trip.stage = 'Speaks'
    } else if (!own || world.now() > to.quietSince + SILENCE_MS) {
      end('Lost')
    } else if (isLetIn || isIncoming(to)) {
      const { arrival } = to.notes
      if (!arrival || arrival.from !== host.name) return void end('Lost')

      if (arrival.takenAt === undefined) {
        if (to.domain?.power.is !== 'Paused') return void end('Lost')

        to.notes = { arrival: { ...arrival, takenAt: world.now() } }
        start(to, to.domain.moment)
        arrivals++
      }

      end('Arrived')
    }
  }

  function report(host: Host): void {
    const { fate, item } = host
    if (!item || !fate || fate.step) return

    const { gaveUp, message, movedTo, phase, state: fares } = fate
    const removal = item.intent === 'Absent' && decodeItem('machine', 'removal', item.spec)
    const status = {
      state: fares,
      ...(removal && { removalId: removal.removalId ?? 0 }),
      ...(movedTo && { movedTo }),
      ...(gaveUp && { gaveUp }),
    }

    const told: ObservedItem = { kind: 'machine', uid: item.uid, phase, message, status }
    world.run('RecordObserved', host.name, {
      node: host.name,
      observed: reportOf({ items: [told] }),
    })
  }

  const steps = {
    tell: () => world.run('TellCarriers', 'hosts', { carriers: pendingAssignments(state) }),
    hear: (host: Host) => {
      const items = deriveDesiredState(state, host.name).items ?? []
      const item = items.find(({ kind }) => kind === 'machine')
      // What it said of another order is not said again.
      if (!sameData(item, host.item)) host.fate = undefined

      host.item = item
    },
    act,
    travel: () => {
      for (const host of hosts) travel(host, true)
    },
    report,
  }

  const faults = {
    move: (host: Host) =>
      attempt(() => world.run('MoveVirtualMachine', 'web', { name: 'web', toNode: host.name })),
    cancel: () => {
      const running = state.runningOperation('VirtualMachineMove', 'vm/web')
      if (running) world.run('CancelOperation', 'web', { name: running.meta.name })
    },
    crash: (host: Host) => {
      if (isOn(host)) host.domain!.power = { is: 'Off', why: 'Crashed' }
    },
    /** A restarted agent keeps only its persisted state. */
    restart: (host: Host) => {
      host.trip = undefined
    },
  }

  const step = () => {
    const isFault = rng.next() < 0.08
    const all = Object.entries(isFault ? faults : steps)
    const [name, does] = pick<[string, (host: Host) => unknown]>(all)

    // Often all hosts are about equally quick, and sometimes one is left behind.
    const some = isFault || rng.next() < 0.5 ? [pick(hosts)] : hosts
    for (const host of some) {
      story.push(`${name} ${host.name}`)
      does(host)
    }

    world.advance(1_000)

    const on = hosts.filter(isOn)
    expect(on.length, `guests after ${story.slice(-30).join(', ')}`).toBeLessThan(2)
    if (on[0]) on[0].domain!.moment = ++moment
  }

  for (let count = 0; count < STEPS; count++) step()

  for (let round = 0; round < 60; round++) {
    steps.tell()

    for (const host of hosts) {
      steps.hear(host)
      act(host)
      travel(host, false)
      act(host)
      report(host)
      world.advance(20_000)
    }
  }

  const { node, phase } = state.virtualMachines.get('web')!.status
  const where = hosts.filter(isOn).map(({ name }) => name)
  return { node, phase, where, arrivals }
}

it('a migrating VM never runs on two nodes, and ends up running on one', () => {
  let arrivals = 0
  for (let seed = FROM; seed < FROM + SEEDS; seed++) {
    const end = play(seed)
    arrivals += end.arrivals
    const context = `seed ${seed}`
    expect({ context, where: end.where, phase: end.phase }).toEqual({
      context,
      where: [end.node],
      phase: 'Running',
    })
  }

  // Else nothing has been tried.
  expect(arrivals).toBeGreaterThan(SEEDS / 2)
})
