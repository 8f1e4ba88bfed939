/** Manages Open vSwitch bridges on this node. Only rows tagged as Keelson's are changed. */

import { join } from 'node:path'
import { HOST_NAT } from '@keelson/shared/node-items'
import type {
  DriverContext,
  DriverModule,
  ItemDriver,
  NodeDriverDeps,
} from '../../reconcile/index.ts'
import { readConnectionLimits } from '../conntrack/index.ts'
import { createBridgeDriver } from './driver.ts'
import { readNodeLinks } from './host-links.ts'
import { withHostNat } from './nat/index.ts'
import { simulateBridges } from './simulated.ts'
import type { BridgeStep } from './step.ts'

export { simulateBridges } from './simulated.ts'

/** How long a coordinator may take to answer over a bridge. */
const TRIAL_MS = 60_000
const OVSDB_SOCKET = 'run/openvswitch/db.sock'

/** Without a data directory, the driver neither starts nor rolls back a trial. */
type BridgeNode = Pick<
  NodeDriverDeps,
  'clusterId' | 'isTalos' | 'runner' | 'servers' | 'sysroot'
> & {
  readonly dataDirectory?: string
}

/** Connects to the Open vSwitch of a real node. */
export function openBridgeDriver(
  { clusterId, dataDirectory, isTalos = false, runner, servers, sysroot }: BridgeNode,
  { clock, rng, wake }: Pick<DriverContext, 'clock' | 'rng' | 'wake'>,
): ItemDriver<'bridge', BridgeStep> {
  const parts = { clock, clusterId, rng, runner }
  const links = join(sysroot, 'sys/class/net')
  const tables = join(sysroot, 'proc/net')
  const readLinks = () => readNodeLinks({ ...parts, isTalos, links, tables, servers: servers() })
  const socket = join(sysroot, OVSDB_SOCKET)
  const trial = dataDirectory !== undefined && {
    path: join(dataDirectory, 'bridge-trial.json'),
    servers,
    patienceMs: TRIAL_MS,
  }

  return createBridgeDriver({ ...parts, socket, readLinks, ...(trial && { trial }) }, () => wake())
}

/** The driver module for the item kind "bridge". */
export const bridgeModule: DriverModule = {
  real: (node) => (context) =>
    withHostNat(openBridgeDriver(node, context), {
      runner: node.runner,
      clock: context.clock,
      connectionLimit: async () => (await readConnectionLimits(node.sysroot)).router,
      rulesFile: join(node.sysroot, HOST_NAT.rulesFile),
      socket: join(node.sysroot, OVSDB_SOCKET),
    }),
  simulated({ links }) {
    // The bridges outlive a restart of the simulated agent.
    const driver = simulateBridges(links)
    return () => driver
  },
}
