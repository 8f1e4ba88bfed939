/**
 * The OVN driver: writes the node's desired networks, ports, routers and security groups to its
 * local OVN databases.
 */
import type { BatchDriver, DriverContext } from '../../reconcile/index.ts'
import {
  type Operation,
  type OvsDatabase,
  type OvsTables,
  openOvsDatabase,
} from '../ovsdb/index.ts'
import { findUnhealthyBackends } from './backend-health.ts'
import type { DaemonOptions } from './daemons.ts'
import {
  type DesiredNetworking,
  KINDS,
  type NetworkKind,
  readDesiredNetworking,
} from './desired-state.ts'
import { NORTHBOUND } from './northbound/index.ts'
import { createOvn, type OvnDatabases, requireTables } from './ovn.ts'
import {
  type ChassisConfig,
  missingBridges,
  planSwitchCleanup,
  planSwitchSetup,
  SWITCH_COLUMNS,
  SWITCH_DATABASE,
} from './ovs-config.ts'
import { type PartitionDeps, startPartitionMonitor } from './partition.ts'
import { createOvnProgress, type Items } from './progress.ts'
import { networkUidsWithRows } from './row-diff.ts'
import { hasChassis, pluggedPorts, SOUTHBOUND } from './southbound.ts'
import {
  buildNetworkItemReport,
  NO_OBSERVED_NETWORKING,
  type ObservedNetworking,
} from './status.ts'
import { writeNorthbound, writeSouthbound } from './write.ts'

export interface OvnDriverDeps extends Omit<DaemonOptions, 'clock'>, PartitionDeps {
  /** UUID of the cluster whose desired state is applied; empty for none. */
  readonly clusterId: () => string
  /** As Open vSwitch calls it: "system" for the kernel's, "netdev" for its own. */
  readonly datapath: () => string
}

/** Longest time between two looks at the daemons. */
const PERIOD_MS = 5_000
/** Large networks take OVN ten seconds. */
const LATE_MS = 60_000
/** The controller says when it has got as far as this number. */
const COUNT = { op: 'mutate', table: 'NB_Global', where: [], mutations: [['nb_cfg', '+=', 1]] }

/** The driver of networks, ports, routers and security groups on a real node. */
export function createOvnDriver(
  host: OvnDriverDeps,
  context: DriverContext,
): BatchDriver<NetworkKind> {
  const { clock, log, rng, wake } = context
  const { clusterId, datapath, node, runDirectory: directory, switchSocket } = host
  const onNews = () => wake()
  const ovn = createOvn({ ...host, clock, rng, onChange: onNews })
  const nodeSwitch = openOvsDatabase({
    path: switchSocket,
    name: SWITCH_DATABASE,
    columns: SWITCH_COLUMNS,
    clock,
    rng,
    onChange: onNews,
  })

  const partition = startPartitionMonitor(host, context)
  const progress = createOvnProgress()
  let isInstalled = false

  /** The daemons have been started, and have not counted yet. */
  let isFresh = false
  let items: Items = new Set()
  let wanted = readDesiredNetworking([], node)
  let known = NO_OBSERVED_NETWORKING

  /** How far OVN had come, and when that was last seen to be enough or more than before. */
  let last: { readonly step: number | undefined; readonly at: number } = {
    step: undefined,
    at: clock.now(),
  }

  async function changeSwitch(
    plan: (tables: OvsTables, user: ChassisConfig) => readonly Operation[],
  ): Promise<void> {
    const user = { node, clusterId: clusterId(), directory, datapath: datapath() }
    const operations = plan(requireTables(nodeSwitch, SWITCH_DATABASE), user)
    if (operations.length > 0) await nodeSwitch.transact(operations)
  }

  /** Writes what differs; returns the items that are in force, and those that were refused. */
  async function write(
    all: Items,
    document: DesiredNetworking,
    { north, south }: OvnDatabases,
  ): Promise<Pick<ObservedNetworking, 'settled' | 'refused'>> {
    // Nothing waits for ovn-controller until it has registered its chassis.
    const isCounted =
      hasChassis(requireTables(south, SOUTHBOUND), node) && countsIn(north) !== undefined

    // OVN makes the one database out of the other: what it does not say yet would be taken back.
    const above = await writeNorthbound(north, document, node)
    const below = await writeSouthbound(south, document, node)
    const refused = new Map([...below.refused, ...above.refused])

    const changes = above.changes + below.changes
    if (changes > 0 || (isFresh && isCounted)) {
      await north.transact([COUNT])
      isFresh &&= !isCounted
      log.info({ networks: document.networks.length, changes }, 'networks written')
    }

    const counts = countsIn(north)
    if (!isCounted || counts === undefined) return { settled: new Set(), refused }

    // The ports of a refused network never get bindings, and the others must not wait for them.
    if (below.unbound.every((owner) => refused.has(owner))) progress.wrote(counts.written, all)
    return { settled: progress.reached(counts.carriedOut), refused }
  }

  /** Reconciles the node with the desired state, and returns the resulting observed state. */
  async function bring(
    all: Items,
    document: DesiredNetworking,
    signal: AbortSignal,
  ): Promise<ObservedNetworking> {
    const { networks } = document
    if (networks.length === 0 && !(await ovn.isThere())) {
      if (nodeSwitch.tables()) await changeSwitch(planSwitchCleanup)
      return { ...NO_OBSERVED_NETWORKING, settled: all }
    }

    // Objects that the desired state does not mention are left unchanged.
    const isNamed = networks.length > 0 || [...all].some(({ intent }) => intent === 'Absent')
    if (!isNamed) return NO_OBSERVED_NETWORKING

    await changeSwitch((tables, user) => planSwitchSetup(tables, user, document))

    const databases = await ovn.open(signal)
    if (databases.isFresh) {
      isFresh = true
      progress.reset()
    }

    const { refused, settled } = await write(all, document, databases)
    const southTables = requireTables(databases.south, SOUTHBOUND)
    const plugged = pluggedPorts(southTables)
    const silent = findUnhealthyBackends(southTables, document.routers)
    const isSettled = [...all].every((item) => settled.has(item))
    const step = countsIn(databases.north)?.carriedOut
    if (isSettled || step !== last.step) last = { step, at: clock.now() }

    const isLate = clock.now() - last.at > LATE_MS
    const missing = missingBridges(requireTables(nodeSwitch, SWITCH_DATABASE), document, node)
    if (
      isSettled &&
      refused.size === 0 &&
      networkUidsWithRows(requireTables(databases.north, NORTHBOUND)).size === 0
    ) {
      await ovn.remove()
      await changeSwitch(planSwitchCleanup)
    }

    return { settled, plugged, missing, silent, refused, isLate }
  }

  return {
    mode: 'Batch',
    name: 'networks',
    kinds: KINDS,
    periodMs: PERIOD_MS,
    capabilities: () => (isInstalled && nodeSwitch.tables() ? KINDS : []),
    accept(desired) {
      items = new Set(desired)
      wanted = readDesiredNetworking(desired, node)
    },
    async apply(signal) {
      isInstalled = await ovn.isInstalled()
      await nodeSwitch.tried

      const [all, document] = [items, wanted]
      known = await bring(all, await partition.permitted(document), signal)
    },
    report: (item) => buildNetworkItemReport(item, wanted, known, node),
    async close() {
      await Promise.all([ovn.stop(), nodeSwitch.stop(), partition.stop()])
    },
  }
}

/** How far OVN is; undefined until northd has begun to count. */
function countsIn(north: OvsDatabase) {
  const [row] = requireTables(north, NORTHBOUND).get('NB_Global')?.values() ?? []
  return row && { written: Number(row.nb_cfg), carriedOut: Number(row.hv_cfg) }
}
