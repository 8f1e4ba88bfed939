import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '@keelson/shared/runtime'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createSysReader } from '../../hardware/sysfs/reader.ts'
import { createTestSwitch, type TestSwitch } from '../bridges/switch-fixture.ts'
import { createPortCounters } from './port-counters.ts'
import { plugGuest } from './testing/index.ts'

const root = mkdtempSync(join(tmpdir(), 'keelson-ports-'))
const counters = createPortCounters(createSysReader(root), systemClock)
const idOf = (digit: number) => `${String(digit).repeat(8)}-0000-4000-8000-000000000000-eth0`
let node: TestSwitch

beforeAll(async () => {
  node = await createTestSwitch()
  await node.start('server')
  await node.start('daemon')
  node.vsctl('--no-wait', 'init')
  node.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')
})
afterAll(async () => {
  await node.stop()
  rmSync(root, { recursive: true, force: true })
})

it('no port counters are reported on a node without Open vSwitch', async () => {
  await counters.probe.ask()
  expect([counters.take(), counters.problem()]).toEqual([undefined, undefined])
})

it("port counters count traffic from the VM's point of view, and each sample is reported only once", async () => {
  mkdirSync(join(root, 'run/openvswitch'), { recursive: true })
  symlinkSync(node.socket, join(root, 'run/openvswitch/db.sock'))

  const [one, other] = await Promise.all(
    [1, 2].map((number) =>
      plugGuest(node, join(root, `guest-${number}`), {
        name: `tap${number}`,
        bridge: 'br0',
        port: idOf(number),
        macAddress: `02:00:00:00:00:0${number}`,
        addresses: [`10.9.0.${number}/24`],
      }),
    ),
  )

  // Only the first guest sends this much: packets to a port without a listener get few replies.
  const flood = 'for i in {1..50}; do head -c 1000 /dev/zero >/dev/udp/10.9.0.2/9; done'
  await one!.run('busybox', 'ping', '-c1', '-W5', '10.9.0.2')
  await one!.run('bash', '-c', flood)
  node.vsctl('add-port', 'br0', 'other', '--', 'set', 'Interface', 'other', 'type=internal')
  await expect
    .poll(
      async () => {
        await counters.probe.ask()
        const [sender, receiver] = counters.take()?.ports ?? []
        return (sender?.sentBytes ?? 0) > 40_000 && (receiver?.receivedBytes ?? 0) > 40_000
      },
      { interval: 500 },
    )
    .toBe(true)
  await counters.probe.ask()

  const ports = counters.take()?.ports ?? []
  expect(ports.map(({ id }) => id)).toEqual([idOf(1), idOf(2)])
  expect(ports[0]!.receivedBytes).toBeLessThan(20_000)
  expect(counters.take()).toBeUndefined()
  await Promise.all([one!.unplug(), other!.unplug()])
})

it('reading the port counters reports the reason when Open vSwitch does not answer', async () => {
  await node.kill('server')
  await counters.probe.ask()
  expect(counters.take()).toBeUndefined()
  expect(counters.problem()).toMatch(/db\.sock/)
})
