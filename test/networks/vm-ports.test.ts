/** VM ports on a real Open vSwitch with the userspace datapath. */
import { readFileSync } from 'node:fs'
import type { InterfaceSpec } from '@keelson/shared/node-items'
import { expect, it, onTestFinished } from 'vitest'
import { createTestSwitch } from '../../agent/src/networks/bridges/switch-fixture.ts'
import { tapDeviceName } from '../../agent/src/vms/libvirt/index.ts'
import { openVmSwitchPorts } from '../../agent/src/vms/ports.ts'

it("Open vSwitch forwards a VM's packets after a restart has recreated the VM's network device", async () => {
  const ovs = await createTestSwitch()
  onTestFinished(() => ovs.stop())
  await ovs.start('server')
  await ovs.start('daemon')

  const addPair = (link: string, peer: string): void => {
    ovs.ip('link', 'add', link, 'type', 'veth', 'peer', 'name', peer)

    for (const name of [link, peer]) {
      // Without IPv6 addresses, the links send nothing by themselves.
      ovs.ip('link', 'set', name, 'addrgenmode', 'none')
      ovs.ip('link', 'set', name, 'up')
    }
  }

  ovs.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')
  addPair('uplink', 'outside')
  ovs.vsctl('add-port', 'br0', 'uplink')

  const received = (): number =>
    JSON.parse(ovs.ip('-j', '-s', 'link', 'show', 'outside'))[0].stats64.rx.packets

  const broadcast = async (): Promise<number> => {
    const args = ['arping', '-D', '-c', '1', '-w', '1', '-I', 'guest', '192.0.2.1']
    await ovs.runner.run({ file: 'busybox', args, timeoutMs: 60_000 })
    return received()
  }

  const nic = { bridge: 'br0', macAddress: '02:00:00:00:00:01', port: '' } as InterfaceSpec
  for (const message of ['first start', 'restart']) {
    await openVmSwitchPorts(ovs.runner, ovs.socket).plug([nic], new AbortController().signal)
    const before = received()
    addPair(tapDeviceName(nic), 'guest')
    await expect.poll(broadcast, { message }).toBeGreaterThan(before)
    ovs.ip('link', 'delete', tapDeviceName(nic))
  }
})

it('a tap device stays up if it is brought up just while Open vSwitch is opening it', async () => {
  const ovs = await createTestSwitch()
  onTestFinished(() => ovs.stop())
  await ovs.start('server')

  // The daemon binds a packet socket between reading and writing a device's flags.
  await ovs.start('daemon', ['strace', '-D', '--trace=bind', '--inject=bind:delay_enter=1s'])
  ovs.vsctl('add-br', 'br0', '--', 'set', 'Bridge', 'br0', 'datapath_type=netdev')

  const ports = openVmSwitchPorts(ovs.runner, ovs.socket)
  const { signal } = new AbortController()
  const nic = { bridge: 'br0', macAddress: '02:00:00:00:00:01', port: '' } as InterfaceSpec
  const link = tapDeviceName(nic)

  const packetSockets = (): string => readFileSync(`/proc/${ovs.pid}/net/packet`, 'utf8')

  await ports.plug([nic], signal)

  const before = packetSockets()
  ovs.ip('tuntap', 'add', link, 'mode', 'tap')
  await expect.poll(packetSockets).not.toBe(before)
  ovs.ip('link', 'set', link, 'up')
  await ports.setUp([nic], signal)

  ovs.vsctl('wait-until', 'Interface', link, 'ofport>0')

  const [{ flags }] = JSON.parse(ovs.ip('-j', 'link', 'show', link))
  expect(flags).toEqual(expect.arrayContaining(['UP', 'PROMISC']))
})
