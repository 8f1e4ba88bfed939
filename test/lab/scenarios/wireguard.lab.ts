/** Encryption in transit, judged by the frames that cross the lab's switch. */
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { AGENT_DATA, type LabCluster, startLabCluster } from '../cluster.ts'
import { WAIT_MS } from '../guest-shell.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { createJournal } from './journal.ts'
import { isEqual } from './replicas.ts'
import { ask, type Port, plugIn, portsOf } from './stand-ins.ts'
import { PATIENT } from './storage-cluster.ts'
import { setTransitEncryption } from './transit-encryption.ts'

const MARKER = 'keelson-transit-marker'
const START_HOST = `
  [ -e /dev/kvm ] || mknod /dev/kvm c 10 232
  echo 2 >/proc/sys/net/ipv4/conf/all/rp_filter
  /usr/share/openvswitch/scripts/ovs-ctl --system-id=random start`

const PLAIN = ['geneve', 'guest data', 'marker', 'tcp']

const stack = new AsyncDisposableStack()
const journal = createJournal('data', false)
/** The kinds of plain text on the wire since it was last cleared. */
const seen = new Set<string>()
let lab: Lab
let cluster: LabCluster
let n1: LabHost
let n2: LabHost
let dbPort: Port

function keelson(command: string): ReturnType<LabCluster['ask']> {
  return cluster.ask(...command.split(' '), '--timeout', '5m')
}

function inspect(frame: Buffer): void {
  if (frame.includes(MARKER)) seen.add('marker')
  if (frame.includes('db on n2')) seen.add('guest data')

  const isIpv4 = frame.readUInt16BE(12) === 0x800
  const hasPorts = isIpv4 && (frame.readUInt16BE(20) & 0x1fff) === 0
  if (hasPorts && frame[23] === 6) seen.add('tcp')
  if (hasPorts && frame[23] === 17 && frame.readUInt16BE(36) === 6091) seen.add('geneve')
}

async function join(host: LabHost): Promise<void> {
  const { token } = await keelson('cluster join-token create')
  await host.write('/etc/keelson-token', token)
  await cluster.startAgent(host.name)
  await cluster.untilNode(host.name, 'ONLINE')
}

async function createPool({ name }: LabHost): Promise<void> {
  await keelson(`pool create local --node ${name} --kind FILE_THIN --path /var/lib/pool`)
}

async function writeMarker(host: LabHost, volume: string): Promise<void> {
  await host.ok(`yes ${MARKER} | dd of=/run/keelson/volumes/${volume} bs=64K seek=128 count=1 \\
    iflag=fullblock oflag=direct conv=notrunc,nocreat,fsync status=none`)
}

/** The stand-ins keep an MTU of 1442, like guests that have not renewed their lease. */
async function sendTraffic(): Promise<void> {
  await n1.waitFor('drbdadm dstate data | grep -x UpToDate/UpToDate')
  await writeMarker(n1, 'data')
  await expect.poll(() => ask(n1, 'web', '10.1.0.3')).toBe('db on n2')
}

async function switchWhileWriting(value: 'on' | 'off'): Promise<void> {
  const disconnects = (): Promise<string> => n1.ok('dmesg | grep "conn( Connected ->" | wc -l')
  const before = await disconnects()
  await journal.start(n1)
  await setTransitEncryption(cluster, value)
  seen.clear()
  await journal.progress()
  await journal.stop(n1)
  await journal.expectRecords(n1, 'data', journal.acknowledged)
  await sendTraffic()
  expect(await disconnects()).toBe(before)
}

beforeAll(async () => {
  const size = { memoryMiB: 3072, shape: () => ['-smp', '2'] }
  lab = stack.use(await startLab({ name: 'wireguard', image: 'networks', hosts: 3, ...size }))
  lab.capture(inspect)
  n1 = lab.host('n1')
  n2 = lab.host('n2')
  cluster = stack.use(await startLabCluster(lab, { joining: false }))

  // The nodes have no libvirt, and network namespaces stand in for the guests.
  await cluster.ask('cluster', 'settings', 'set', 'vm.engine=KubeVirt')
  await Promise.all(
    [n1, n2].map(async (host) => {
      await host.ok(START_HOST)
      await join(host)
      await createPool(host)
    }),
  )
  await keelson(`class create pair --replicas 2 ${PATIENT}`)
  await keelson('volume create data --size 16MiB --class pair')
  await keelson('volume attach data --node n1')
  await keelson('network create lan --subnet 10.1.0.0/24')

  for (const [name, address, node] of [
    ['web', '10.1.0.2', 'n1'],
    ['db', '10.1.0.3', 'n2'],
  ]) {
    await vi.waitFor(
      async () => {
        expect((await keelson(`node show ${node}`)).node.status.capabilities).toContain('network')
      },
      { timeout: WAIT_MS, interval: 1_000 },
    )
    await keelson(`vm create ${name} --cpu 1 --memory 64MiB --network lan=${address}`)
    await keelson(`vm migrate ${name} --to ${node}`)
  }

  await keelson('network wait lan')

  const ports = await portsOf(cluster, 'lan')
  dbPort = ports.db!
  await Promise.all([plugIn(n1, ports.web!), plugIn(n2, dbPort)])
})
afterAll(() => stack.disposeAsync())

it('without encryption, volume and guest data are readable on the wire', async () => {
  await sendTraffic()
  expect([...seen].sort()).toEqual(PLAIN)
})

it('enabling encryption checks the MTU, keeps DRBD connected and ends all plaintext traffic', async () => {
  await expect(setTransitEncryption(cluster, 'on')).rejects.toThrow('exceeds the 1382')
  await keelson('network update lan --mtu 1382')
  await switchWhileWriting('on')
  expect([...seen]).toEqual([])
})

it('traffic stops when the WireGuard interface is gone, until the agent restores it with a new key', async () => {
  const publicKey = await n1.ok('wg show keelson-wg public-key')
  await cluster.stopAgent('n1')
  await n1.ok(`ip link delete keelson-wg && rm ${AGENT_DATA}/wireguard/private.pem`)
  await writeMarker(n1, 'data')
  expect(await ask(n1, 'web', '10.1.0.3')).toBe('')
  await cluster.startAgent('n1')
  await sendTraffic()
  expect(await n2.ok('wg show keelson-wg peers')).not.toContain(publicKey)
  expect([...seen]).toEqual([])
})

it('a node encrypts its traffic after a reboot, even without a coordinator', async () => {
  // A write on one disk needs the coordinator's grant.
  await n2.powerCut()
  await writeMarker(n1, 'data')
  await cluster.coordinator.stop()
  await n2.boot()
  await n2.ok(START_HOST)
  await cluster.startAgent('n2')
  await n2.waitFor('ovs-vsctl br-exists br-keelson')
  await plugIn(n2, dbPort)
  await sendTraffic()
  await cluster.startCoordinator()
  expect([...seen]).toEqual([])
})

it('a node that joins without wireguard-tools starts replicating only once they are installed', async () => {
  const n3 = lab.host('n3')
  await n3.ok('mv /usr/bin/wg /usr/bin/wg.away')
  await join(n3)
  await createPool(n3)
  await keelson('node cordon n2')
  await keelson('volume create late --size 16MiB --class pair --no-wait')
  await n3.waitFor('drbdadm cstate late | grep -E "WFConnection|Connecting"')

  const { status } = await keelson('cluster transit-encryption show')
  expect(status.nodes[2].problem).toContain('wireguard-tools')
  await n3.ok('mv /usr/bin/wg.away /usr/bin/wg')
  await cluster.untilVolume('late', isEqual)

  // n3 has no overlay, and answers with an ICMP error that quotes the packet.
  const probe = await n1.sh(`echo ${MARKER} | socat -t 60 - UDP:${n3.address}:6091`)
  expect(probe.stderr).toContain('Connection refused')
  await keelson('volume attach late --node n3')
  await writeMarker(n3, 'late')
  expect([...seen]).toEqual([])
})

it('disabling encryption keeps DRBD connected and leaves nothing behind', async () => {
  await switchWhileWriting('off')
  expect([...seen].sort()).toEqual(PLAIN)

  for (const host of lab.hosts) {
    const left = await host.ok(`ip link; ip rule; ip route show table all; ls ${AGENT_DATA}`)
    expect(left).not.toMatch(/keelson-wg|(table|lookup) 609|wireguard/)
  }
})
