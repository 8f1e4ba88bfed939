/** Delays the replication traffic of a lab node. */
import type { LabHost } from '../index.ts'

/** DRBD timeouts, in tenths of a second, that keep a connection up despite the delay. */
export const SLOW_LINK_OPTIONS = { 'net.ping-timeout': '200', 'net.socket-check-timeout': '5' }

/** Delays every packet that the node sends to the other nodes from now on. */
export async function delayTraffic(host: LabHost, delayMs: number): Promise<void> {
  await host.ok(`link=$(ip -brief address show to ${host.address} | cut -d ' ' -f 1)
    tc qdisc replace dev $link root netem delay ${delayMs}ms`)
}
