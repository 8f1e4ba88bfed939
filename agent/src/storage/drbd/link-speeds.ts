/** Tracks the link speed behind each IP address of the node. */
import { readFile } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { errorChain } from '@keelson/shared/errors'
import type { Clock, Timer } from '@keelson/shared/runtime'

/** Speeds in Mbit/s by IP address. */
export type LinkSpeeds = ReadonlyMap<string, number>

const REFRESH_MS = 60_000
/** Some drivers report an unknown speed as an unsigned -1. */
const UNKNOWN_MBPS = 0xffff_fffe

/**
 * Maps each local IP address to the speed of its link in Mbit/s. Links that are down or report no
 * speed are left out.
 */
export async function readLinkSpeeds(): Promise<LinkSpeeds> {
  const speeds = new Map<string, number>()
  for (const [label, addresses = []] of Object.entries(networkInterfaces())) {
    // An address label such as "eth0:1" belongs to the link "eth0".
    const [link] = label.split(':')
    const speedMbps = await readFile(`/sys/class/net/${link}/speed`, 'utf8').then(Number, () => 0)
    if (speedMbps > 0 && speedMbps < UNKNOWN_MBPS) {
      for (const { address } of addresses) speeds.set(address, speedMbps)
    }
  }

  return speeds
}

/**
 * Polls the link speeds into a live map by IP address, because a link may come up after the agent.
 * The map keeps the highest speed seen, so that a flapping link does not reconfigure every volume.
 */
export async function watchLinkSpeeds(
  clock: Clock,
  read: () => Promise<LinkSpeeds>,
  warn: (message: string) => void,
): Promise<{ readonly speeds: LinkSpeeds; stop(): void }> {
  const speeds = new Map<string, number>()
  let timer: Timer

  const refresh = async (): Promise<void> => {
    timer = clock.after(REFRESH_MS, () => void refresh())

    try {
      for (const [address, speedMbps] of await read()) {
        speeds.set(address, Math.max(speedMbps, speeds.get(address) ?? 0))
      }
    } catch (error) {
      warn(`cannot read link speeds: ${errorChain(error)}`)
    }
  }

  await refresh()
  return { speeds, stop: () => timer.cancel() }
}
