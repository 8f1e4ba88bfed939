/**
 * Guests on a node's own Linux bridges, once `platform install` sends bridged frames through the
 * NAT rules. The node and each guest have a network namespace.
 */
import { execFileSync } from 'node:child_process'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { RemoteHost } from '@keelson/shared/exec'
import { HOST_NAT } from '@keelson/shared/node-items'
import { expect, it } from 'vitest'
import { createNamespace, type Namespace } from '../../agent/src/networks/ovn/testing/namespaces.ts'
import { forwardPodTraffic, renderNatRules } from '../../cli/src/servers/setup/host-nat.ts'
import { temporaryDirectory } from '../programs/index.ts'

/** Loads rules in the node's namespace, and keeps their file in `file`. */
function hostOf({ pid }: Namespace, file: string): RemoteHost {
  async function run(script: string, options?: { input?: string }): Promise<string> {
    if (!script.includes('nft -f -')) {
      return script.includes(`cat ${HOST_NAT.rulesFile}`) ? readFileSync(file, 'utf8') : ''
    }

    writeFileSync(file, options!.input!)
    return execFileSync('nsenter', ['-t', `${pid}`, '-n', '/usr/sbin/nft', '-f', file]).toString()
  }

  return { run } as unknown as RemoteHost
}

const pings = (guest: Namespace, address: string) =>
  guest.run('busybox', 'ping', '-c1', '-W2', address).then(
    () => true,
    () => false,
  )

it('guests on one bridge reach each other, and the node does not route between bridges', async () => {
  await using stack = new AsyncDisposableStack()
  const file = join(stack.use(await temporaryDirectory()).path, 'nat.nft')
  const create = async () => stack.adopt(await createNamespace(), (one) => one.stop())
  const node = await create()

  await node.run(
    'sh',
    '-ec',
    `for n in 0 1; do ip link add br$n up type bridge; ip address add 10.0.$n.1/24 dev br$n; done
    echo 1 | tee /proc/sys/net/ipv4/ip_forward /proc/sys/net/bridge/bridge-nf-call-iptables`,
  )

  async function plugIn(bridge: number, host: number): Promise<Namespace> {
    const guest = await create()
    const link = `ip link add v${host} up master br${bridge} type veth peer name eth0 netns ${guest.pid}`
    await node.run('sh', '-ec', link)
    await guest.run(
      'sh',
      '-ec',
      `ip link set eth0 up; ip address add 10.0.${bridge}.${host}/24 dev eth0
      ip route add default via 10.0.${bridge}.1`,
    )

    return guest
  }

  const guest = await plugIn(0, 2)
  await plugIn(0, 3)
  await plugIn(1, 4)
  await expect.poll(() => pings(guest, '10.0.1.4')).toBe(true)

  const original = renderNatRules(['192.0.2.0/24'], false)
  writeFileSync(file, original)

  for (const _ of ['install', 'repeat']) {
    await forwardPodTraffic(hostOf(node, file), 'kube-bridge')
    await expect.poll(() => pings(guest, '10.0.0.3')).toBe(true)
  }

  expect(await pings(guest, '10.0.1.4')).toBe(false)

  await forwardPodTraffic(hostOf(node, file), undefined)
  expect(readFileSync(file, 'utf8')).toBe(original)
})
