/** A cluster is deleted entirely, and a new one boots its VM from a backup target and its key. */
import { existsSync } from 'node:fs'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it, vi } from 'vitest'
import { makeGuestImage } from '../../../agent/src/vms/testing/index.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { temporaryDirectory } from '../../programs/index.ts'

const FLOATING_IP = '192.0.2.101'
const SERVE_SHELL = '#!/bin/sh\nip route add default via 10.1.0.1\nnc -ll -p 2323 -e /bin/sh &\n'
const IDENTIFY = 'sha256sum /dev/vdb; cat /sys/class/net/eth0/address /seed/meta-data'
/** What belongs to a site rather than to its tenants. */
const SITE = [
  'bridge create br-public --node n1 --port eth1 --datapath userspace',
  'network create public --physical public --bridge br-public --subnet 192.0.2.0/24 --share',
]

/** Runs a command in the guest, from a client outside the cluster. Waits for the guest to boot. */
function inGuest(node: NamespaceNode, command: string): Promise<string> {
  const client = `echo "$0 && echo done; exit" | timeout 120 busybox nc -w 20 ${FLOATING_IP} 2323`

  const attempt = async (): Promise<string> => {
    const { stdout } = await node.outside('sh', '-c', client, command)
    expect(stdout).toContain('done')
    return stdout
  }

  return vi.waitFor(attempt, { timeout: 300_000, interval: 3_000 })
}

function write(node: NamespaceNode, blocks: number): Promise<string> {
  return inGuest(node, `dd if=/dev/urandom of=/dev/vdb bs=64k seek=3 count=${blocks} conv=fsync`)
}

async function runAll(node: NamespaceNode, commands: readonly string[]): Promise<void> {
  for (const command of commands) await node.ask(`${command} --timeout 10m`)
}

it("boots a tenant's VM on a new cluster, with its data, identity and networks", async () => {
  await using offsite = await temporaryDirectory()
  const path = (name: string): string => join(offsite.path, name)
  const connect = `backup-target create nas --location ${path('backups')}`
  await mkdir(path('image'))
  await writeFile(path('user-data'), SERVE_SHELL)

  await using lost = await startNamespaceNode()
  await runAll(lost, [
    ...SITE,
    `${connect} --save-key ${path('key')}`,
    'tenant create shop',
    'network create lan --subnet 10.1.0.0/24 --tenant shop',
    'security-group create shell --in tcp:2323 --tenant shop',
    `image create guest --from ${makeGuestImage(path('image'))}`,
    `vm create web --tenant shop --image guest --cpu 1 --memory 128MiB --disk 32MiB --disk 8MiB --network lan=10.1.0.11 --user-data ${path('user-data')}`,
    `router create edge --tenant shop --network lan --external-network public --floating-ip web=${FLOATING_IP}`,
  ])
  await write(lost, 64)
  await lost.ask('backup create first --vm web')
  await write(lost, 2)

  const { backup } = await lost.ask('backup create second --vm web')
  expect(backup.status.disks).toMatchObject([{ layers: 2 }, { layers: 2 }])
  expect(Number(backup.status.disks[1].layerBytes)).toBeLessThan(2 ** 20)

  const expected = await inGuest(lost, IDENTIFY)
  expect(expected).toMatch(/^[0-9a-f]{64} .*instance-id/s)
  await write(lost, 1)
  await lost.ask('backup delete first')
  await lost[Symbol.asyncDispose]()
  expect(existsSync(lost.directory)).toBe(false)

  await using fresh = await startNamespaceNode()
  await runAll(fresh, [...SITE, `${connect} --key-file ${path('key')} --read-only`])
  await fresh.ask('tenant create shop')
  await fresh.ask('backup update --all --owner shop')
  expect((await fresh.ask('backup list')).backups).toMatchObject([
    { meta: { name: 'second', tenant: 'shop' } },
  ])
  await fresh.ask('backup restore --all --tenant shop --start')
  expect(await inGuest(fresh, IDENTIFY)).toBe(expected)
  expect((await fresh.ask('security-group show shell')).securityGroup.status.machineCount).toBe(1)
})
