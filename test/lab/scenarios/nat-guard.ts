/** A step for scenarios with a guest behind NAT: applying a firewall never exposes its node. */
import { expect } from 'vitest'

/** A cluster with the NAT uplink and a running busybox guest. */
export interface NatGuardSite {
  /** Runs a script, which has no single quotes, in the guest and returns its output. */
  inGuest(script: string): Promise<string>
  /** Runs a script as root on the router's gateway node. */
  onGateway(script: string): Promise<string>
  /** The gateway node's address, at which sshd listens. */
  readonly nodeAddress: string
  /** A TCP service that the guest may reach, as "address port". */
  readonly outside: string
}

/** Returns the longest time in seconds between two of the guest's connections to the outside. */
export async function checkNatGuard({
  inGuest,
  nodeAddress,
  onGateway,
  outside,
}: NatGuardSite): Promise<number> {
  const lines = async (file: string): Promise<string[]> =>
    (await inGuest(`cat ${file}`)).split('\n').filter(Boolean)

  const connections = async (): Promise<number> => (await lines('outside.log')).length

  await inGuest(`touch probing node.log outside.log
    probe() {
      for attempt in $(seq 1000); do
        [ -e probing ] || break
        ! nc -w 1 $1 $2 -e true || cat /proc/uptime >>$3
        sleep 0.2
      done
    }
    exec </dev/null >/dev/null 2>&1
    probe ${nodeAddress} 22 node.log &
    probe 198.19.255.1 22 node.log &
    probe ${outside} outside.log &`)
  await expect.poll(connections).toBeGreaterThan(0)

  await onGateway('nft -f /etc/nftables.conf')

  const before = await connections()
  await expect.poll(connections).toBeGreaterThan(before + 1)

  await inGuest('rm probing')
  expect(await lines('node.log'), "connections to the node's sshd").toEqual([])

  const times = (await lines('outside.log')).map(Number.parseFloat)
  return Math.max(...times.slice(1).map((time, index) => time - times[index]!))
}
