/** The chart's options for Talos, in real pods: Open vSwitch, and the API's node port. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installKeelson, startNode, type TestNode, upgradeChart } from '../node/index.ts'
import { eventually } from './apps/tenant.ts'

const CLI = join(import.meta.dirname, '../../../keelson')
const ADDRESS = '10.244.0.1'

/** Two hosts in namespaces. `left` has two cables to the node, and `right` has one. */
const CABLE = `
  for host in left right; do ip netns add $host; done
  ip -n left link add eth0 up type bridge
  for n in 1 2; do
    ip link add eth$n type veth peer name cable$n netns left
    ip -n left link set cable$n master eth0 up
  done
  ip link add eth3 type veth peer name eth0 netns right
  ip -n right link set eth0 up
  ip -n left address add 192.0.2.1/24 dev eth0
  ip -n right address add 192.0.2.2/24 dev eth0`

let node: TestNode

/** Runs the CLI outside the pods, with the context that `talos init` saves. */
function keelson(line: string): Promise<string> {
  const env = { KEELSON_CONFIG: join(node.directory, 'config.yaml') }
  return node.run(CLI, [...line.split(' '), `--server=${ADDRESS}:30443`], { env })
}

const ping = () => node.exec(...'ip netns exec right busybox ping -c1 -W3 192.0.2.1'.split(' '))
const kubectl = (...args: string[]) => node.kubectl('-n', 'keelson-agent', ...args)
const inSwitchPod = (...args: string[]) => kubectl('exec', 'ds/keelson-openvswitch', '--', ...args)
const deletePod = (name: string) => kubectl('delete', 'pod', `-lapp.kubernetes.io/name=${name}`)

beforeAll(async () => {
  node = await startNode()
  await installKeelson(node)
  await upgradeChart(
    node,
    '--wait',
    `--set=agent.openvswitch=true,coordinator.addresses={${ADDRESS}}`,
  )
  await node.exec('sh', '-ec', CABLE)
})
afterAll(() => node?.[Symbol.asyncDispose]())

it("the CLI reaches the API at the node's address", async () => {
  const pod = ['-n', 'keelson', 'keelson-coordinator-0', '-c', 'coordinator']
  const context = await node.kubectl(
    'exec',
    ...pod,
    '--',
    'cat',
    '/var/lib/keelson/coordinator/config.yaml',
  )

  await writeFile(join(node.directory, 'config.yaml'), context, { mode: 0o600 })

  await eventually(() => keelson('node show node-1 -o json')).toMatch('"bridge"')
})

it('forwards packets through a bridge with a bond, also after one link fails', async () => {
  // As Kube-OVN has one.
  await inSwitchPod(
    ...'ovs-vsctl add-br br-int -- set bridge br-int datapath_type=netdev'.split(' '),
  )
  await expect(ping()).rejects.toThrow()

  await keelson(
    'bridge create br0 --node node-1 --bond bond0=eth1,eth2 --port eth3 --datapath userspace',
  )
  await eventually(ping).toMatch('1 packets received')

  await node.exec('ip', '-n', 'left', 'link', 'set', 'cable1', 'down')
  await eventually(ping).toMatch('1 packets received')
})

it('keeps a bridge when the pod of the agent or of Open vSwitch is replaced', async () => {
  await deletePod('keelson-agent')
  expect(await ping()).toMatch('1 packets received')

  await deletePod('keelson-openvswitch')
  await eventually(ping).toMatch('1 packets received')
})

it('starts no second Open vSwitch on a node', async () => {
  const second = () => inSwitchPod('keelson-openvswitch').catch(String)
  await eventually(second).toMatch('already runs Open vSwitch')
})

it('the agent deletes only the bridge that it created', async () => {
  await keelson('bridge delete node-1/br0 --timeout 5m')

  expect(await inSwitchPod('ovs-vsctl', 'list-br')).toBe('br-int\n')
})
