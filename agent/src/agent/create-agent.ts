/**
 * Assembles an agent from a ledger (its stored desired state), a storage driver, a coordinator
 * transport and a hardware inventory. Real nodes, simulated nodes and tests differ only in these
 * dependencies. All waiting and randomness go through the injected clock and random number
 * generator.
 */

import { KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import type { Hello, ObservedReplica } from '@keelson/shared/model'
import {
  type Clock,
  createKeyedQueue,
  createSteadyClock,
  type LoopStatus,
  type ReconcileLoop,
  type Rng,
  startReconcileLoop,
} from '@keelson/shared/runtime'
import {
  type ConnectionLimits,
  type Session,
  type SessionContent,
  type SessionStatus,
  type SessionTransport,
  startSession,
} from '../connection/session/index.ts'
import { type Ledger, summarizeStoredState } from '../ledger/index.ts'
import type { ClusterView, CreateDriver } from '../reconcile/index.ts'
import type { PoolKeys } from '../storage/pools/index.ts'
import {
  createAliasLinker,
  type DiskTools,
  handleForeignData,
  type ReconcilerStatus,
  type StepTools,
  type StorageCapabilities,
  startReconciler,
  toPoolConfig,
  volumeAccessByName,
} from '../storage/volumes/index.ts'
import { deferInventory } from './deferred-inventory.ts'
import type { InventorySource } from './inventory-source.ts'
import { createSystemDisk, type DiskSpace } from './system-disk.ts'

/** The node's fields of the Hello message, except those that come from the ledger. */
export type NodeFacts = Omit<Hello, 'node' | 'ledgerGeneration' | 'clusterId'>

/** What an agent is made of. */
export interface AgentDeps extends StepTools {
  readonly node: string
  readonly facts: NodeFacts
  readonly ledger: Ledger
  readonly abilities: StorageCapabilities
  /** Absent where nothing can be done to disks. */
  readonly disks?: DiskTools | undefined
  /** Drivers of VMs, networks and the other node items. */
  readonly itemDrivers?: readonly CreateDriver[]
  readonly transport: SessionTransport
  /**
   * Who uses a block device, one sentence for each use. Absent where volumes are not real devices.
   */
  readonly findHolders?: (kernelDevice: string) => Promise<readonly string[]>
  /** Where the volumes' device links are. Absent where volumes are not real devices. */
  readonly deviceDirectory?: string
  /** Measures the file system of the data directory. Absent on simulated nodes. */
  readonly diskSpace?: () => Promise<DiskSpace>
  /** Absent unless systemd runs the agent. */
  readonly readFailedJobs?: (() => Promise<readonly string[]>) | undefined
  /** Absent where pools cannot be encrypted. */
  readonly poolKeys?: PoolKeys
  /** VM consoles; absent if the node has none. */
  readonly consoles?: SessionContent['consoles']
  /** Starts watching the hardware; `onChange` is called when `current` changes. */
  readonly inventory: (onChange: () => void) => InventorySource
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Logger
  readonly limits?: ConnectionLimits
}

/** What an agent is doing, for `debug` output. */
export interface AgentStatus {
  readonly node: string
  readonly session: SessionStatus
  readonly reconciler: ReconcilerStatus
  readonly inventory: LoopStatus | undefined
  readonly ledgerGeneration: number
  readonly ledgerDamage: string | undefined
}

export interface Agent {
  readonly cluster: Pick<ClusterView, 'isCoordinatorConnected' | 'isOnHold' | 'standings'>
  status(): AgentStatus
  /** The last observed state of a local volume, by name; undefined if there is none. */
  volume(name: string): ObservedReplica | undefined
  /** Called when the replication state changes on its own. */
  replan(): void
  /** Settles when the agent stops, with an error if the stop was not requested. */
  readonly ended: Promise<KeelsonError | undefined>
  /** Ends the session and aborts steps under way. Volumes stay attached and in use. */
  stop(): Promise<void>
}

/** How often a heartbeat includes metrics. */
const METRICS_MS = 15_000
const DISK_SPACE_MS = 5_000
const FAILED_JOBS_MS = 60_000

/** Starts an agent, which manages its node immediately and connects as soon as it can. */
export function createAgent(deps: AgentDeps): Agent {
  const { clock, driver, facts, findHolders, ledger, log, makeFilesystem, node, replication, rng } =
    deps

  const steady = createSteadyClock(clock)
  let readAt: number | undefined
  let session: Session | undefined

  /** Number of the session that delivered the desired state. */
  let toldBy: number | undefined

  function isCurrent(): boolean {
    const status = session?.status()
    return status?.state === 'Active' && status.sessions === toldBy
  }

  const isOnHold = (): boolean => session?.status().hold !== undefined

  const linkAliases = deps.deviceDirectory && createAliasLinker(deps.deviceDirectory)
  let linking: Promise<void> = Promise.resolve()

  function updateAliases(): void {
    if (!linkAliases) return

    linking = linking
      .then(() => linkAliases(ledger.current()?.replicas ?? []))
      .catch((err) => log.warn({ err }, 'cannot link the devices of migrated volumes'))
  }

  if (ledger.current()) updateAliases()

  const reconciler = startReconciler({
    driver,
    replication,
    makeFilesystem,
    transfers: deps.transfers,
    abilities: deps.abilities,
    disks: deps.disks,
    itemDrivers: deps.itemDrivers,
    desired: ledger.current,
    isCurrent,
    isOnHold,
    recordMade: ledger.recordMade,
    clock,
    rng,
    log,
    onChange: () => session?.poke(),
  })

  const inventory = deferInventory(
    () => deps.inventory(() => session?.poke()),
    () => !ledger.current()?.replicas.length || reconciler.isIdle(),
    steady,
  )

  /** Starts to read a fact of the host periodically, unless this node has no reader for it. */
  function poll<T>(
    name: string,
    periodMs: number,
    read: (() => Promise<T>) | undefined,
    note: (value: T) => void,
  ): ReconcileLoop | undefined {
    if (!read) return undefined

    return startReconcileLoop({
      name,
      clock: steady,
      rng,
      periodMs,
      pass: async () => note(await read()),
      onError: (err) => log.warn({ err }, `cannot read the ${name}`),
    })
  }

  const systemDisk = createSystemDisk()
  let failedJobs: readonly string[] = []
  const polls = [
    poll('disk space', DISK_SPACE_MS, deps.diskSpace, systemDisk.noteSpace),
    poll('failed jobs', FAILED_JOBS_MS, deps.readFailedJobs, (units) => {
      failedJobs = units
    }),
  ]

  const foreignDataQueue = createKeyedQueue(1)
  const content: SessionContent = {
    hello() {
      const { clusterId = '', generation = 0, position } = ledger.current() ?? {}
      const itemKinds = reconciler.itemKinds()
      const hypervisor = reconciler.hypervisor()
      const systemDiskProblem = systemDisk.problem()
      const own = {
        node,
        ledgerGeneration: generation,
        clusterId,
        ...(position && { ledgerPosition: position }),
        ...(hypervisor && { hypervisor }),
        ...(systemDiskProblem && { systemDiskProblem }),
      }

      return { ...facts, ...own, ...(itemKinds.length > 0 && { itemKinds }) }
    },
    ledgerGeneration: () => ledger.current()?.generation ?? 0,
    stored: () => summarizeStoredState(ledger.current(), node),
    async store(desired) {
      const teller = session?.status().sessions
      await systemDisk.noteWrite(ledger.store(desired))
      toldBy = teller
      updateAliases()
      log.debug({ generation: desired.generation }, 'desired document stored')
      reconciler.trigger()
    },
    sections: () => inventory.current()?.sections ?? [],
    failedJobs: () => failedJobs,
    freshMetrics() {
      if (readAt !== undefined && steady.now() - readAt < METRICS_MS) return undefined

      const metrics = inventory.readings()
      if (metrics) readAt = steady.now()
      return metrics
    },
    observed: reconciler.observed,
    async usePoolKey({ poolUid, recoveryKey }) {
      const desired = ledger.current()
      const pool = desired?.pools.find(({ uid }) => uid === poolUid)
      if (!desired || !pool?.encrypted || !deps.poolKeys) {
        throw new KeelsonError('NOT_FOUND', `node ${node} has no such encrypted pool`)
      }

      if (recoveryKey === undefined) return deps.poolKeys.reveal(toPoolConfig(desired, pool))

      await deps.poolKeys.unlock(toPoolConfig(desired, pool), recoveryKey)
      log.info({ pool: pool.name }, 'pool unlocked with its recovery key')
      reconciler.trigger()
      return ''
    },
    // One at a time, so that no listing holds a device open that a deletion is to remove.
    foreignData: (question) =>
      foreignDataQueue.run(node, async () => {
        const answer = await handleForeignData({ ...deps, desired: ledger.current }, question)
        if (question.deleteUid !== undefined) reconciler.trigger()
        return answer
      }),
    ...(deps.consoles && { consoles: deps.consoles }),
    ...(findHolders && {
      async holdersOf(uids) {
        const replicas = uids.flatMap((uid) => reconciler.observed()?.replicas.get(uid) ?? [])
        const devices = replicas.map(({ kernelDevice }) => kernelDevice).filter(Boolean)
        return (await Promise.all(devices.map(findHolders))).flat()
      },
    }),
  }
  if (ledger.damage) log.error({ err: ledger.damage }, 'the ledger is damaged')

  const { limits, transport } = deps
  const started = startSession({
    transport,
    content,
    clock,
    rng,
    log,
    ...(limits && { limits }),
  })

  session = started

  return {
    status: () => ({
      node,
      session: started.status(),
      reconciler: reconciler.status(),
      inventory: inventory.status?.(),
      ledgerGeneration: content.ledgerGeneration(),
      ledgerDamage: ledger.damage?.message,
    }),
    volume(name) {
      const wanted = ledger
        .current()
        ?.replicas.find(
          ({ alias, intent, volume }) =>
            (volume === name || alias === name) && intent === 'Present',
        )

      return wanted && reconciler.observed()?.replicas.get(wanted.volumeUid)
    },
    cluster: {
      isCoordinatorConnected: isCurrent,
      isOnHold,
      standings: () =>
        volumeAccessByName(ledger.current(), reconciler.observed()?.replicas ?? new Map()),
    },
    replan: reconciler.replan,
    ended: started.ended,
    async stop() {
      started.stop()
      await Promise.all([
        reconciler.stop(),
        inventory.stop(),
        ...polls.map((loop) => loop?.stop()),
        linking,
      ])
    },
  }
}
