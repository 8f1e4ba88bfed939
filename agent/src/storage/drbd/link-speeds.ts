/** Tracks the link speed behind each IP address of the node. */
import { existsSync } from 'node:fs'
import { readdir, readFile, readlink } from 'node:fs/promises'
import { networkInterfaces } from 'node:os'
import { basename, join } from 'node:path'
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
export async function readLinkSpeeds(
  directory = '/sys/class/net',
  addressesByLabel: NodeJS.Dict<readonly { readonly address: string }[]> = networkInterfaces(),
): Promise<LinkSpeeds> {
  const speeds = new Map<string, number>()
  let uplinkMbps: number | undefined
  for (const [label, addresses = []] of Object.entries(addressesByLabel)) {
    // An address label such as "eth0:1" belongs to the link "eth0".
    const path = join(directory, label.split(':')[0]!)
    let speedMbps = await readSpeed(path)

    // An Open vSwitch bridge reports no speed, and its uplink has no address.
    if (speedMbps === 0 && !isHardware(path)) {
      uplinkMbps ??= await readFastestSwitchUplink(directory)
      speedMbps = uplinkMbps
    }

    if (speedMbps > 0) for (const { address } of addresses) speeds.set(address, speedMbps)
  }

  return speeds
}

/** Zero if it is unknown. */
async function readSpeed(link: string): Promise<number> {
  const speedMbps = await readFile(join(link, 'speed'), 'utf8').then(Number, () => 0)
  return speedMbps > 0 && speedMbps < UNKNOWN_MBPS ? speedMbps : 0
}

/** The taps of VMs report a made-up speed. */
function isHardware(link: string): boolean {
  return existsSync(join(link, 'device')) || existsSync(join(link, 'bonding'))
}

/** The kernel does not tell the bridges apart. A rate above the link's merely limits nothing. */
async function readFastestSwitchUplink(directory: string): Promise<number> {
  const links = (await readdir(directory)).map((name) => join(directory, name))
  const speeds = await Promise.all(
    links.filter(isHardware).map(async (link) => {
      const master = await readlink(join(link, 'master')).catch(() => '')
      return basename(master) === 'ovs-system' ? readSpeed(link) : 0
    }),
  )

  return Math.max(0, ...speeds)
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
