/** Delays the last message of DRBD's handshake on a lab node. */
import type { LabHost } from '../index.ts'

/** DRBD timeouts, in tenths of a second, that keep a connection up on a busy machine. */
export const SLOW_LINK_OPTIONS = { 'net.ping-timeout': '200', 'net.socket-check-timeout': '5' }

/** After 52 bytes of IP and TCP headers: DRBD's magic, P_STATE, and Connected with Inconsistent. */
const STATE_MESSAGE = [
  'match u32 0x8620ec20 0xffffffff at 52',
  'match u16 0x000e 0xffff at 58',
  // Inconsistent is disk state 4 in DRBD 8.4, and 5 in DRBD 9.
  'match u32 0x08a0 0x1df0 at 68',
].join(' ')

/** A delay on the messages in which a connected node reports an Inconsistent disk. */
export interface StateDelay {
  set(delayMs: number): Promise<unknown>
  /** How many packets have matched so far. */
  count(): Promise<number>
}

/** Installs the delay, initially 0, on the node's link to the other nodes. */
export async function delayStateMessages(host: LabHost): Promise<StateDelay> {
  const [link] = (await host.ok(`ip -brief address show to ${host.address}`)).split(' ')
  await host.ok(`set -e
    tc qdisc add dev ${link} root handle 1: htb
    tc class add dev ${link} parent 1: classid 1:1 htb rate 10mbit
    tc qdisc add dev ${link} parent 1:1 netem
    tc filter add dev ${link} parent 1: protocol ip u32 ${STATE_MESSAGE} flowid 1:1`)

  return {
    set: (delayMs) => host.ok(`tc qdisc change dev ${link} parent 1:1 netem delay ${delayMs}ms`),
    count: async () => Number(/(\d+) pkt/.exec(await host.ok(`tc -s class show dev ${link}`))?.[1]),
  }
}
