/**
 * Bridges of Open vSwitch on this host. What carries our mark is made as the document says; of the
 * rest nothing is changed.
 */
import { join } from 'node:path'
import type { HostKind } from '../../reconcile/index.ts'
import { createBridgeMaker } from './driver.ts'
import { readHostLinks } from './host-links.ts'
import { simulateBridges } from './simulated.ts'

export { simulateBridges } from './simulated.ts'

/** How long a coordinator may take to answer over a bridge. */
const TRIAL_MS = 60_000

/** The kind "bridge". */
export const bridges: HostKind = {
  create({ dataDirectory, servers, sysroot, ...host }, onNews) {
    const links = join(sysroot, 'sys/class/net')
    const tables = join(sysroot, 'proc/net')
    const readLinks = () => readHostLinks({ links, tables, servers, ...host })
    const socket = join(sysroot, 'run/openvswitch/db.sock')
    const trial = dataDirectory !== undefined && {
      path: join(dataDirectory, 'bridge-trial.json'),
      servers,
      patienceMs: TRIAL_MS,
    }
    return createBridgeMaker({ ...host, socket, readLinks, ...(trial && { trial }) }, onNews)
  },
  simulate: ({ links }) => simulateBridges(links),
}
