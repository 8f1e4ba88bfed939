/**
 * The only link of a host goes into a bridge, in a real kernel: there the host is gone at once, and
 * stays so unless its agent moves everything, or puts it back.
 */
import { expect, it } from 'vitest'
import { startLabCluster } from '../cluster.ts'
import { startLab } from '../index.ts'

const TIMEOUT = { timeout: 1_200_000 }
/** What the service of Open vSwitch does when a host boots. */
const START_SWITCH = '/usr/share/openvswitch/scripts/ovs-ctl --system-id=random start'
const WAY = 'ip -o route get 10.0.2.2'

it('a bridged uplink survives a reboot, and a failed change is rolled back', TIMEOUT, async () => {
  await using lab = await startLab({ name: 'trial', hosts: 1 })
  await using cluster = await startLabCluster(lab)
  const n1 = lab.host('n1')
  await n1.ok(START_SWITCH)

  const node = () => cluster.ask('node', 'show', 'n1').then((shown) => shown.node.status)
  await expect.poll(node).toMatchObject({
    capabilities: expect.arrayContaining(['bridge']),
  })

  const device = async () => (await n1.ok(WAY)).match(/ dev (\S+)/)?.[1]
  const link = (await device()) ?? ''
  const before = await n1.ok(`ip -4 -o address show ${link}; ip route show dev ${link}`)
  const make = ['bridge', 'create', 'br-host', '--node', 'n1', '--port', link, '--trial']
  await cluster.ask(...make, '--timeout', '5m')
  expect(await device()).toBe('br-host')

  await n1.powerCut()
  await n1.boot()
  await cluster.startAgent('n1')

  // From here on, the node is unreachable until its agent has moved its addresses to the bridge.
  await n1.ok(`(sleep 1; ${START_SWITCH}) </dev/null >/dev/null 2>&1 &`)
  await n1.waitFor(`${WAY} | grep br-host`)
  await cluster.untilNode('n1', 'ONLINE')
  await cluster.ask('bridge', 'rm', 'n1/br-host', '--timeout', '5m')
  expect(await n1.ok(`ip -4 -o address show ${link}; ip route show dev ${link}`)).toBe(before)

  // Take the link down as soon as it joins the bridge.
  await n1.ok(`(
    until ovs-vsctl list-ports br-host | grep ${link}; do sleep 0.1; done
    ip link set ${link} down
  ) </dev/null >/dev/null 2>&1 &`)
  await cluster.ask(...make, '--no-wait')

  const shown = () => cluster.ask('bridge', 'show', 'n1/br-host')
  await expect
    .poll(async () => (await shown()).bridge.status.message)
    .toBe(`port ${link} was rolled back: no coordinator answered within 60 s`)
  expect(await device()).toBe(link)
  await cluster.ask('bridge', 'rm', 'n1/br-host', '--timeout', '5m')
})
