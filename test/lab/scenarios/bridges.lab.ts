/**
 * Bridges in a real kernel: they carry packets, leave the way to the coordinator alone, and are
 * there again after a power cut without a coordinator.
 */
import { expect, it } from 'vitest'
import { startLabCluster } from '../cluster.ts'
import { startLab } from '../index.ts'

/** A host boots in it: on a busy machine that is more than other scenarios take. */
const TIMEOUT = { timeout: 1_200_000 }
/** What the service of Open vSwitch does when a host boots, and when its daemon has died. */
const START_SWITCH = '/usr/share/openvswitch/scripts/ovs-ctl --system-id=random start'
/** Two guests, each with a link that is to be a port. */
const START_GUESTS = `
  for i in 1 2; do
    ip netns add g$i
    ip link add p$i type veth peer name eth0 netns g$i
    ip -n g$i address add 198.51.100.$i/24 dev eth0
    ip -n g$i link set eth0 up
  done`

const PING = 'ip netns exec g1 ping -c 1 -W 5 198.51.100.2'
/** A bond with an address, as hosts with two cables have it. */
const START_BOND = `
  ip link add bond0 type bond
  ip link add d0 type dummy
  ip link set d0 master bond0
  ip address add 203.0.113.7/24 dev bond0`

it('a bridge carries packets, also after a power cut without a coordinator', TIMEOUT, async () => {
  await using lab = await startLab({ name: 'bridges', hosts: 1 })
  await using cluster = await startLabCluster(lab)
  const n1 = lab.host('n1')
  await n1.ok(`${START_SWITCH}; ${START_GUESTS}; ${START_BOND}`)

  const node = () => cluster.ask('node', 'show', 'n1').then((shown) => shown.node.status)
  await expect.poll(node).toMatchObject({
    capabilities: expect.arrayContaining(['bridge']),
  })

  const ports = ['--port', 'p1', '--port', 'p2']
  await cluster.ask('bridge', 'create', 'br-lan', '--node', 'n1', ...ports, '--timeout', '5m')
  await n1.waitFor(PING)

  const exit = (await n1.ok('ip -o route get 10.0.2.2')).match(/ dev (\S+)/)?.[1] ?? ''
  const refusals = [
    ['br-a', exit, `port ${exit} carries management traffic: the route to 10.0.2.2 is ${exit}`],
    ['br-b', 'bond0', 'port bond0 is in use: 203.0.113.7 would become unreachable'],
    ['br-c', 'd0', 'port d0 is in bond0 of the kernel'],
  ] as const

  for (const [name, port, message] of refusals) {
    await cluster.ask('bridge', 'create', name, '--node', 'n1', '--port', port, '--no-wait')
    const shown = () => cluster.ask('bridge', 'show', `n1/${name}`)
    await expect.poll(async () => (await shown()).bridge.status.message).toContain(message)
    await cluster.ask('bridge', 'rm', `n1/${name}`, '--timeout', '5m')
  }

  await n1.ok(`pkill -KILL ovs-vswitchd; ${START_SWITCH}`)
  await n1.waitFor(PING)
  await cluster.coordinator.stop()
  await n1.powerCut()
  await n1.boot()
  await n1.ok(`${START_SWITCH}; ${START_GUESTS}`)
  await cluster.startAgent('n1')
  await n1.waitFor(PING)

  await cluster.startCoordinator()
  await cluster.untilNode('n1', 'ONLINE')
  await cluster.ask('bridge', 'rm', 'n1/br-lan', '--timeout', '5m')
  await n1.waitFor('test -z "$(ovs-vsctl list-br)" && ! ip link show br-lan')
})
