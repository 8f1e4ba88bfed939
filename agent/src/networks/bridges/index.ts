/** Manages Open vSwitch bridges on this node. Only rows tagged as Keelson's are changed. */
import { join } from 'node:path'
import type {
  DriverContext,
  DriverModule,
  ItemDriver,
  NodeDriverDeps,
} from '../../reconcile/index.ts'
import { createBridgeDriver } from './driver.ts'
import { readNodeLinks } from './host-links.ts'
import { simulateBridges } from './simulated.ts'

export { simulateBridges } from './simulated.ts'

/** How long a coordinator may take to answer over a bridge. */
const TRIAL_MS = 60_000

/** Without a data directory, the driver neither starts nor rolls back a trial. */
type BridgeNode = Pick<NodeDriverDeps, 'clusterId' | 'runner' | 'servers' | 'sysroot'> & {
  readonly dataDirectory?: string
}

/** Connects to the Open vSwitch of a real node. */
export function openBridgeDriver(
  { clusterId, dataDirectory, runner, servers, sysroot }: BridgeNode,
  { clock, rng, wake }: Pick<DriverContext, 'clock' | 'rng' | 'wake'>,
): ItemDriver<'bridge'> {
  const parts = { clock, clusterId, rng, runner }
  const links = join(sysroot, 'sys/class/net')
  const tables = join(sysroot, 'proc/net')
  const readLinks = () => readNodeLinks({ ...parts, links, tables, servers: servers() })
  const socket = join(sysroot, 'run/openvswitch/db.sock')
  const trial = dataDirectory !== undefined && {
    path: join(dataDirectory, 'bridge-trial.json'),
    servers,
    patienceMs: TRIAL_MS,
  }
  return createBridgeDriver({ ...parts, socket, readLinks, ...(trial && { trial }) }, () => wake())
}

/** The driver module for the item kind "bridge". */
export const bridgeModule: DriverModule = {
  real: (node) => (context) => openBridgeDriver(node, context),
  simulated({ links }) {
    // The bridges outlive a restart of the simulated agent.
    const driver = simulateBridges(links)
    return () => driver
  },
}
