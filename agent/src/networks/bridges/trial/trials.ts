/**
 * Moves the management link into a bridge as a trial, and rolls back unless a coordinator is
 * reachable afterwards. An interrupted trial is rolled back at the next start.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { CommandRunner } from '@keelson/shared/exec'
import { sameData } from '@keelson/shared/model'
import {
  type Clock,
  createSteadyClock,
  type Rng,
  startReconcileLoop,
} from '@keelson/shared/runtime'
import { describeError, type StepContext } from '../../../reconcile/index.ts'
import type { Operation } from '../../ovsdb/index.ts'
import { type CoordinatorEndpoint, type NodeLinks, resolveCoordinators } from '../host-links.ts'
import type { PortSpec } from '../spec.ts'
import type { SwitchBridge } from '../switch.ts'
import { attachManagementPort, detachManagementPort } from '../transactions.ts'
import { type LinkState, readLinkState } from './link-state.ts'
import { applyAddressMoves, planAddressMoves } from './move-addresses.ts'
import { canReachCoordinator } from './reachability.ts'
import { openTrialRecordStore, type TrialRecord } from './record.ts'

export interface TrialDeps {
  /** File for what has to be put back. */
  readonly path: string
  /** "host:port" of the coordinators. */
  readonly servers: () => readonly string[]
  /** How long a coordinator may take to answer. */
  readonly patienceMs: number
  readonly runner: CommandRunner
  readonly clock: Clock
  readonly rng: Rng
  readonly clusterId: () => string
  /** Raises UNAVAILABLE when that is not known now. */
  readonly bridges: () => readonly SwitchBridge[]
  readonly transact: (operations: readonly Operation[]) => Promise<void>
  /** What was interrupted has been put back. */
  readonly onBack: () => void
}

/** What is to be taken into which bridge. */
export interface Trial {
  readonly bridge: SwitchBridge
  readonly port: PortSpec
  /** Link of the port that has the addresses. */
  readonly link: string
}

/** Runs a node's trials, one at a time. */
export interface TrialRunner {
  /** The present one, or how the last one ended. */
  note(): Promise<TrialRecord | undefined>
  /**
   * Resolves once a coordinator has answered over the bridge. Otherwise everything is as it was,
   * and it raises FAILED_PRECONDITION; UNAVAILABLE if it has not begun because none answers now.
   */
  enter(trial: Trial, links: NodeLinks, call: StepContext): Promise<void>
  /** Puts everything back for good. */
  leave(): Promise<void>
  stop(): Promise<void>
}

/** Consecutive trials of a change that once worked: a coordinator may boot slower than the node. */
const MOST_FAILURES = 3
/** Before a trial the answer has to come at once. */
const BEFORE_MS = 3_000

const INTERRUPTED = 'the agent was stopped during the trial'

/** Keeps its record in a file, and rolls back an interrupted trial at once. */
export function createTrialRunner(deps: TrialDeps): TrialRunner {
  const { bridges, clusterId, path, patienceMs, rng, runner, servers, transact } = deps
  const clock = createSteadyClock(deps.clock)
  const records = openTrialRecordStore(path)
  let isBusy = false

  /** Gives the link its own again, and lets go of it: one also if the other fails. */
  async function putBack({ bridge, carried, link, port, uid }: TrialRecord): Promise<void> {
    const results = await Promise.allSettled([
      applyAddressMoves(runner, planAddressMoves(carried, bridge, link)),
      (async () => {
        const there = bridges().find((one) => one.uid === uid)
        if (there) await transact(detachManagementPort(there, port.name, carried.mac))
      })(),
    ])

    const failed = results.find(({ status }) => status === 'rejected')
    if (failed) throw (failed as PromiseRejectedResult).reason
  }

  async function undo(note: TrialRecord, why: string): Promise<void> {
    await putBack(note)
    await records.write({ ...note, state: 'Undone', why, failures: note.failures + 1 })
  }

  const loop = startReconcileLoop({
    name: 'the way back to the coordinator',
    clock,
    rng,
    periodMs: 60_000,
    backoff: { initialMs: 200, maximumMs: 5_000 },
    async pass() {
      const note = await records.read()
      if (note?.state !== 'Trying' || isBusy) return

      await undo(note, INTERRUPTED)
      deps.onBack()
    },
  })

  /** The combined configuration of link and bridge; on a booting node, neither may have it. */
  async function carriedBy({ bridge, link }: Trial, before?: TrialRecord): Promise<LinkState> {
    const own = await readLinkState(runner, link)
    if (before?.state !== 'Confirmed') return own

    const there = await readLinkState(runner, bridge.name)
    const both = {
      mac: own.mac,
      addresses: union(own.addresses, there.addresses),
      routes: union(own.routes, there.routes),
    }
    if (both.addresses.length === 0) return before.carried
    return both.routes.length > 0 ? both : { ...both, routes: before.carried.routes }
  }

  async function attempt(note: TrialRecord, trial: Trial, links: NodeLinks, call: StepContext) {
    const { bridge, link, port } = trial
    const addresses = note.carried.addresses.map(({ address }) => address).join(', ')
    call.onProgress(`moving ${link} into ${bridge.name} with ${addresses}`)
    await records.write(note)

    const owner = { uid: note.uid, clusterId: clusterId() }
    await transact(attachManagementPort(bridge, port, owner, note.carried.mac))
    call.onProgress(`moving ${addresses} from ${link} to ${bridge.name}`)
    await applyAddressMoves(runner, planAddressMoves(note.carried, link, bridge.name))
    call.onProgress(`${link} is in ${bridge.name} on trial: waiting for a coordinator to respond`)

    if (await canReachCoordinator(() => findOthers(links), patienceMs, clock, call.signal)) {
      return records.write({ ...note, state: 'Confirmed', hasWorked: true, failures: 0 })
    }

    const problem = `no coordinator answered within ${patienceMs / 1_000} s`
    throw refusal(call.signal.aborted ? INTERRUPTED : problem)
  }

  /** Coordinators on other hosts: a local one stays reachable whatever happens to the links. */
  async function findOthers({ addresses }: NodeLinks): Promise<readonly CoordinatorEndpoint[]> {
    const own = new Set([...addresses.values()].flat())
    const ends = await resolveCoordinators(servers(), clock)
    const others = ends.filter(({ address }) => !own.has(address) && !/^(127\.|::1$)/.test(address))
    if (ends.length > 0 && others.length === 0) {
      throw refusal('a trial needs a coordinator on another node to confirm connectivity')
    }

    return others
  }

  /** A lease was renewed: the link has again what the bridge has. Whether that was it. */
  async function tidies({ bridge, link }: Trial): Promise<boolean> {
    const own = await readLinkState(runner, link)
    const there = await readLinkState(runner, bridge.name)
    const known = new Set(there.addresses.map(({ address }) => address))
    if (known.size === 0 || !own.addresses.every(({ address }) => known.has(address))) return false

    await applyAddressMoves(runner, planAddressMoves(own, link, bridge.name))
    return true
  }

  /** Raises why a trial must not begin, or not now. */
  async function check(
    trial: Trial,
    links: NodeLinks,
    last: TrialRecord | undefined,
    call: StepContext,
  ) {
    const { bridge, link } = trial
    const isThere = bridges().some(({ uid }) => uid === last?.uid)
    if (last && last.uid !== bridge.uid && last.state !== 'Undone' && isThere) {
      throw refusal(`port ${link} has to wait: ${last.link} is on trial in ${last.bridge}`)
    }

    const before = isSame(last, trial) ? last : undefined
    if (before && before.failures >= (before.hasWorked ? MOST_FAILURES : 1)) {
      throw refusal(`port ${link} was rolled back: ${before.why}`)
    }

    if (!(await canReachCoordinator(() => findOthers(links), BEFORE_MS, clock, call.signal))) {
      throw new KeelsonError('UNAVAILABLE', `port ${link} waits until a coordinator answers`)
    }
  }

  return {
    note: records.read,
    async enter(trial, links, call) {
      const { bridge, link, port } = trial
      if (!links.names.includes(bridge.name)) {
        throw new KeelsonError('UNAVAILABLE', 'ovs-vswitchd has not applied the configuration yet')
      }

      const last = await records.read()
      const before = last?.uid === bridge.uid ? last : undefined

      // On a booting node the link is already in the bridge, so the node is unreachable until this
      // ends.
      const isIn =
        before?.state === 'Confirmed' && bridge.ports.some(({ name }) => name === port.name)
      if (isIn && (await tidies(trial).catch(() => false))) return
      if (!isIn) await check(trial, links, last, call)

      const { failures = 0, hasWorked = false } = isIn || isSame(last, trial) ? (last ?? {}) : {}
      let note: TrialRecord = {
        uid: bridge.uid ?? '',
        bridge: bridge.name,
        port,
        link,
        failures,
        hasWorked,
        carried: isIn ? before.carried : await carriedBy(trial, before),
        state: 'Trying',
        why: '',
      }
      isBusy = true

      try {
        if (isIn) note = { ...note, carried: await carriedBy(trial, before) }

        await attempt(note, trial, links, call)
      } catch (error) {
        const why = describeError(error)
        await undo(note, why)
        throw refusal(`port ${link} was rolled back: ${why}`)
      } finally {
        isBusy = false
        loop.trigger()
      }
    },
    async leave() {
      const note = await records.read()
      isBusy = true

      try {
        if (note?.state === 'Confirmed') {
          const there = await readLinkState(runner, note.bridge).catch(() => undefined)
          const { mac } = note.carried
          const carried = there?.addresses.length ? { ...there, mac } : note.carried

          // From here on, a restarted agent continues the rollback.
          await records.write({ ...note, carried, state: 'Trying' })
          await putBack({ ...note, carried })
        }

        await records.forget()
      } finally {
        isBusy = false
        loop.trigger()
      }
    },
    stop: loop.stop,
  }
}

function refusal(message: string): KeelsonError {
  return new KeelsonError('FAILED_PRECONDITION', message)
}

/** Whether a note is about the same trial. */
function isSame(note: TrialRecord | undefined, { bridge, port }: Trial): note is TrialRecord {
  return note !== undefined && note.uid === bridge.uid && sameData(note.port, port)
}

function union<T>(some: readonly T[], others: readonly T[]): readonly T[] {
  return [...some, ...others.filter((other) => !some.some((one) => sameData(one, other)))]
}
