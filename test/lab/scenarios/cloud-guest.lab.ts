/** A tenant's Debian guest with systemd and cloud-init under UEFI, used over SSH. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { untilPhase } from '../../machines/life.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { installTools } from '../../suites/packages.ts'
import { cloudGuestImage } from '../images.ts'

const WEB = '192.0.2.101'
const CLONE = '192.0.2.102'
const VARIABLE = '/sys/firmware/efi/efivars/Test-6b65656c-736f-4e00-8000-000000000001'

let node: NamespaceNode

/** Fails if the host key of an address has changed. */
async function ssh(address: string, command: string) {
  const options = [
    `IdentityFile=${join(node.directory, 'key')}`,
    `UserKnownHostsFile=${join(node.directory, 'known_hosts')}`,
    'StrictHostKeyChecking=accept-new',
    'BatchMode=yes',
    'ConnectTimeout=60',
  ].map((option) => `-o${option}`)

  const ran = await node.outside('ssh', '-Fnone', ...options, `debian@${address}`, command)
  if (ran.code !== 0) throw new Error(`${command}: ${ran.stderr}`)
  return ran.stdout.trim()
}

async function waitForBoot(address: string) {
  const result = await vi.waitFor(() => ssh(address, 'cat /run/cloud-init/result.json'), {
    timeout: 1_100_000,
    interval: 10_000,
  })

  expect(JSON.parse(result).v1.errors).toEqual([])
}

/** Writes to both disks without a sync, and to a UEFI variable. */
const write = (text: string) =>
  ssh(
    WEB,
    `set -e; echo ${text} | sudo tee /note /mnt/note
    sudo chattr -i ${VARIABLE} || true; printf '\\7\\0\\0\\0${text}' | sudo dd status=none of=${VARIABLE}`,
  )

const read = async (address: string) =>
  (
    await ssh(
      address,
      `mountpoint -q /mnt || sudo mount /dev/vdb /mnt; cat /note /mnt/note; cat ${VARIABLE} | tail -c +5`,
    )
  ).split('\n')

async function stop() {
  await node.ask('vm stop shop/web')
  await untilPhase(node.ask, 'shop/web', 'STOPPED')
}

beforeAll(async () => {
  installTools(['test/lab', 'test/machines'])
  const image = cloudGuestImage()
  node = await startNamespaceNode()

  const key = join(node.directory, 'key')
  execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key])

  for (const command of [
    'tenant create shop',
    'bridge create br-public --node n1 --port eth1 --datapath userspace',
    'network create public --physical public --bridge br-public --subnet 192.0.2.0/24 --share',
    'network create lan --subnet 10.1.0.0/24 --tenant shop',
    'router create edge --network lan --external-network public --tenant shop',
    `image create debian --from ${image}`,
    `vm create web --tenant shop --image debian --cpu 1 --memory 384MiB --firmware uefi --disk 1280MiB --disk 32MiB --network lan --ssh-key ${key}.pub`,
    `router update edge --tenant shop --floating-ip web=${WEB}`,
  ]) {
    await node.ask(`${command} --timeout 15m`)
  }
})
afterAll(() => node?.[Symbol.asyncDispose]())

it("a Debian guest accepts a login with the tenant's SSH key at its floating IP", async () => {
  await waitForBoot(WEB)
  expect(await ssh(WEB, 'hostname')).toBe('web')
  expect(Number(await ssh(WEB, 'findmnt -bno SIZE /'))).toBeGreaterThan(2 ** 30)
})

it('a Debian guest keeps its data and SSH host key when it is stopped and started', async () => {
  await ssh(WEB, 'sudo mkfs.ext4 -q /dev/vdb && sudo mount /dev/vdb /mnt')
  await write('one')
  await stop()
  await node.ask('vm start shop/web --timeout 15m')
  await waitForBoot(WEB)
  expect(await read(WEB)).toEqual(['one', 'one', 'one'])
})

it('rolls back both disks and the UEFI variables', async () => {
  await write('two')
  await node.ask('vm snapshot create web before --tenant shop --timeout 15m')
  await write('three')
  await stop()
  await node.ask('vm rollback web before --tenant shop --timeout 15m')
  await node.ask('vm start shop/web --timeout 15m')
  await waitForBoot(WEB)
  expect(await read(WEB)).toEqual(['two', 'two', 'two'])
})

it('gives a clone the same data and a new identity', async () => {
  await write('four')
  await node.ask('vm clone web --name copy --start --tenant shop --timeout 15m')
  await node.ask(
    `router update edge --tenant shop --floating-ip web=${WEB} --floating-ip copy=${CLONE}`,
  )
  await waitForBoot(CLONE)
  expect(await read(CLONE)).toEqual(['four', 'four', 'four'])
  expect(await ssh(CLONE, 'hostname')).toBe('copy')

  for (const file of [
    '/sys/class/net/e*/address',
    '/etc/ssh/ssh_host_ed25519_key.pub',
    '/var/lib/cloud/data/instance-id',
  ]) {
    expect(await ssh(CLONE, `cat ${file}`)).not.toBe(await ssh(WEB, `cat ${file}`))
  }
})
