/** Fake guests for OVN tests: network namespaces attached to a node's bridge. */
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { TestSwitch } from '../../bridges/switch-fixture.ts'
import { createNamespace } from './namespaces.ts'

/** What is plugged in, and where. */
export interface GuestOptions {
  /** At most 15 characters; also the name of its host-side link. */
  readonly name: string
  /** Uid of its port; absent for what is on a wire. */
  readonly port?: string
  /** Default: "br-keelson". */
  readonly bridge?: string
  /** Default: none. */
  readonly vlanId?: number
  readonly macAddress: string
  /** With the length of their prefixes. */
  readonly addresses: readonly string[]
  /** The default gateway; for IPv6 it comes from router advertisements. */
  readonly gateway?: string
}

/** A guest: what it is asked over HTTP it answers with its name. */
export interface Guest {
  readonly name: string
  /** Runs a tool in it; returns what it prints. */
  run(file: string, ...args: readonly string[]): Promise<string>
  /** Starts a server in it, which ends when the guest is unplugged. */
  serve(file: string, ...args: readonly string[]): void
  /**
   * Identifies the server at an address on port 80 or 8080; "" if none responds within a second.
   */
  ask(address: string, port?: 80 | 8080): Promise<string>
  /** The source address that the server at `address` sees; "" if none responds. */
  shownTo(address: string): Promise<string>
  /** The DHCP options received, by their busybox names: "ip", "router", "mtu", … */
  askDhcp(): Promise<Readonly<Record<string, string>>>
  unplug(): Promise<void>
}

/** Prints the options that udhcpc received, without applying them. */
const DHCP_SCRIPT = '#!/bin/sh\n[ "$1" = bound ] && env\nexit 0\n'

/** Responds with the client's address. */
const CALLER_SCRIPT = '#!/bin/sh\nprintf "Content-Type: text/plain\\n\\n$REMOTE_ADDR"\n'

/** Starts a guest and plugs it in; `directory` is its own. */
export async function plugGuest(
  vswitch: TestSwitch,
  directory: string,
  { addresses, bridge = 'br-keelson', gateway, macAddress, name, port, vlanId }: GuestOptions,
): Promise<Guest> {
  const inside = await createNamespace()
  const link = ['link', 'add', 'eth0', 'address', macAddress, 'mtu', '1442', 'type', 'veth']
  await inside.run('ip', ...link, 'peer', 'name', name, 'netns', String(vswitch.pid))
  vswitch.ip('link', 'set', name, 'up')

  for (const address of addresses) {
    await inside.run('ip', 'address', 'add', address, 'dev', 'eth0', 'nodad')
  }

  await inside.run('ip', 'link', 'set', 'eth0', 'up')
  if (gateway) await inside.run('ip', 'route', 'add', 'default', 'via', gateway, 'dev', 'eth0')

  // The userspace datapath does not finish checksums that were left to the hardware.
  await inside.run('ethtool', '-K', 'eth0', 'tx', 'off')
  vswitch.vsctl(
    'add-port',
    bridge,
    name,
    ...(vlanId ? ['--', 'set', 'Port', name, `tag=${vlanId}`] : []),
    ...(port ? ['--', 'set', 'Interface', name, `external_ids:iface-id=${port}`] : []),
  )

  const script = join(directory, 'dhcp')
  mkdirSync(join(directory, 'cgi-bin'), { recursive: true })
  writeFileSync(join(directory, 'cgi-bin/caller'), CALLER_SCRIPT, { mode: 0o700 })
  writeFileSync(join(directory, 'name'), name)
  writeFileSync(script, DHCP_SCRIPT, { mode: 0o700 })

  for (const tcpPort of ['80', '8080']) {
    inside.serve('busybox', 'httpd', '-f', '-p', tcpPort, '-h', directory)
  }

  const get = (address: string, path: string, port = 80) => {
    const url = `http://${address.includes(':') ? `[${address}]` : address}:${port}/${path}`
    return inside.run('timeout', '1', 'busybox', 'wget', '-qO-', url).catch(() => '')
  }

  return {
    name,
    run: inside.run,
    serve: inside.serve,
    ask: (address, tcpPort) => get(address, 'name', tcpPort),
    // The server writes "[::ffff:10.1.0.11]".
    shownTo: async (address) =>
      (await get(address, 'cgi-bin/caller')).replace(/^\[(::ffff:)?(.*)\]$/, '$2'),
    async askDhcp() {
      const patience = ['-n', '-q', '-t', '10', '-T', '1']
      const told = await inside.run('busybox', 'udhcpc', '-i', 'eth0', ...patience, '-s', script)
      return Object.fromEntries(told.split('\n').map((line) => line.split(/=(.*)/, 2)))
    },
    async unplug() {
      vswitch.vsctl('--if-exists', '--no-wait', 'del-port', name)

      // With its namespace it would go some time later.
      vswitch.ip('link', 'del', name)
      await inside.stop()
    },
  }
}
