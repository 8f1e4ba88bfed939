/**
 * Conntrack limits with real OVN and packets, on a small table. The userspace datapath stops
 * tracking at a zone's limit, where the kernel's also drops the packet.
 */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { deriveDesiredState } from '@keelson/coordinator/nodes/dispatch'
import { seededRng, systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createConntrackDriver } from '../../agent/src/networks/conntrack/driver.ts'
import {
  createTestNodes,
  type Guest,
  type TestNode,
  type TestNodes,
} from '../../agent/src/networks/ovn/testing/index.ts'
import { type Runner, startRunner } from '../../agent/src/reconcile/index.ts'
import { bridges, createRoutedWorld, EXIT, GATEWAYS, subnet } from './routed-world.ts'

const NODE = GATEWAYS[0]!
const SERVER = '192.0.2.1'
const ENTRIES = 1_024
/** Twice as many flows as the table holds, slowly enough for the userspace datapath. */
const FLOOD = `for port in $(seq 10000 ${10_000 + 2 * ENTRIES}); do
  echo >/dev/udp/$0/$port; ((port % 20)) || sleep 0.02; done`

const world = createRoutedWorld()
let nodes: TestNodes
let node: TestNode
let limiter: Runner
let switchTarget: string

async function dpctl(command: string, ...args: readonly string[]): Promise<string> {
  const call = { file: 'ovs-appctl', args: ['-t', switchTarget, `dpctl/${command}`, ...args] }
  return (await node.vswitch.runner.run({ ...call, timeoutMs: 60_000 })).stdout
}

async function startVm(name: string, network: string): Promise<Guest & { address: string }> {
  world.vm(name, NODE, [network])
  world.tell()
  await nodes.want(() => deriveDesiredState(world.state, NODE).items ?? [])

  const { meta, status } = world.state.virtualMachines.get(name)!
  const { ipAddresses, macAddress } = status.interfaces[0]!
  const address = ipAddresses[0]!
  const port = `${meta.uid}-eth0`
  const gateway = address.replace(/\d+$/, '1')
  const guest = await node.plug({ name, port, macAddress, addresses: [`${address}/24`], gateway })
  await expect.poll(() => guest.ask(SERVER)).toBe('server')
  return { ...guest, address }
}

/** The number of entries in each zone that has one from this address, in ascending order. */
async function entriesOfZonesWith(address: string): Promise<readonly number[]> {
  const lines = (await dpctl('dump-conntrack')).split('\n')
  const zones = [...Map.groupBy(lines, (line) => /zone=\d+/.exec(line)?.[0]).values()]
  return zones
    .filter((zone) => zone.some((line) => line.includes(`orig=(src=${address},`)))
    .map(({ length }) => length)
    .sort((a, b) => a - b)
}

beforeAll(async () => {
  nodes = await createTestNodes(1, [NODE])
  node = nodes.hosts[0]!

  const { runner, socket, vsctl } = node.vswitch
  vsctl('add-br', 'br-ext', '--', 'set', 'Bridge', 'br-ext', 'datapath_type=netdev')
  const macAddress = '02:00:00:00:00:01'
  await node.plug({ name: 'server', bridge: 'br-ext', macAddress, addresses: [`${SERVER}/24`] })

  const sysroot = dirname(socket)
  await mkdir(join(sysroot, 'proc/sys/net/netfilter'), { recursive: true })
  await writeFile(join(sysroot, 'proc/sys/net/netfilter/nf_conntrack_max'), `${ENTRIES}`)
  switchTarget = join(sysroot, 'daemon.ctl')
  await dpctl('ct-set-maxconns', `${ENTRIES}`)

  const deps = { runner, sysroot, memoryBytes: 0, switchSocket: socket, switchTarget }
  limiter = startRunner([(context) => createConntrackDriver(deps, context)], {
    clock: systemClock,
    rng: seededRng(1),
    log: { debug() {}, info() {}, warn() {} },
    onChange: () => undefined,
  })

  world.run('RecordInventory', 'other', { node: GATEWAYS[1]!, sections: [bridges([])] })

  for (const [index, name] of ['shop', 'bank'].entries()) {
    world.network(name, { subnets: [subnet(`10.${index}.0.0/24`)] })
    world.router(name, { networks: [name], exit: EXIT })
  }
})

afterAll(async () => {
  await limiter?.stop()
  await nodes?.stop()
})

it("a VM that opens more connections than the table holds leaves room for another router's VM", async () => {
  const [busy, neighbor] = [await startVm('busy', 'shop'), await startVm('neighbor', 'bank')]

  const zonesOf = (text: string, pattern: RegExp) => text.match(pattern)?.length
  const assigned = node.vswitch.vsctl('get', 'Bridge', 'br-keelson', 'external_ids')
  await expect
    .poll(async () => zonesOf(await dpctl('ct-get-limits'), /zone=/g))
    .toBeGreaterThanOrEqual(zonesOf(assigned, /ct-zone-/g)!)

  await dpctl('flush-conntrack')
  await busy.run('bash', '-c', FLOOD, SERVER)

  expect([...new Set(await entriesOfZonesWith(busy.address))]).toEqual([ENTRIES / 32, ENTRIES / 8])
  await expect.poll(() => neighbor.ask(SERVER), { timeout: 20_000 }).toBe('server')
  expect(Number(await dpctl('ct-get-nconns'))).toBeLessThan(ENTRIES / 2)
})
