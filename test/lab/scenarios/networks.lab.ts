/**
 * Networks of tenants in real kernels: machines reach each other between hosts, and only those of
 * their network; moved ones are reached again; and a host forwards after a power cut by itself.
 */
import {
  EngineReport,
  VirtualMachinePhase,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest'
import { access, connect } from '../../programs/index.ts'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import { type Lab, type LabHost, startLab } from '../index.ts'
import { ask, callDuring, connectAt, type Port, plugIn, portsOf, unplug } from './stand-ins.ts'

const PATIENCE = { timeout: 300_000, interval: 1_000 }
/** For KubeVirt, placement only checks that /dev/kvm exists. */
const START_HOST = `
  [ -e /dev/kvm ] || mknod /dev/kvm c 10 232
  /usr/share/openvswitch/scripts/ovs-ctl --system-id=random start`

describe('VMs of two tenants with the same addresses', () => {
  const started = new AsyncDisposableStack()
  let lab: Lab
  let cluster: LabCluster
  let n1: LabHost
  let n2: LabHost
  let ports: Readonly<Record<string, Port>>
  const addressOf = (machine: string) => ports[machine]?.ipAddresses[0] ?? ''

  beforeAll(async () => {
    // A host keeps 1 GiB and a processor for itself.
    const size = { memoryMiB: 3072, shape: () => ['-smp', '2'] }
    lab = started.use(await startLab({ name: 'networks', image: 'networks', hosts: 2, ...size }))
    ;[n1, n2] = lab.hosts as [LabHost, LabHost]
    await Promise.all(lab.hosts.map((host) => host.ok(START_HOST)))
    cluster = started.use(await startLabCluster(lab))

    // The nodes have no libvirt, and network namespaces stand in for the guests.
    await cluster.ask('cluster', 'settings', 'set', 'vm.engine=KubeVirt')

    for (const { name } of lab.hosts) {
      await vi.waitFor(async () => {
        const { capabilities } = (await cluster.ask('node', 'show', name)).node.status
        expect(capabilities).toEqual(expect.arrayContaining(['kvm', 'network']))
      }, PATIENCE)
    }

    for (const tenant of ['red', 'blue']) {
      await cluster.ask('tenant', 'create', tenant)
      const subnet = ['--subnet', '10.1.0.0/24', '--tenant', tenant]
      await cluster.ask('network', 'create', `${tenant}-lan`, ...subnet)
    }

    const places = [
      ['web', 'red', '10.1.0.2', 'n1'],
      ['db', 'red', '10.1.0.3', 'n2'],
      ['spy', 'blue', '10.1.0.3', 'n1'],
      // While it is there, its host has the network.
      ['log', 'red', '10.1.0.4', 'n2'],
    ] as const

    for (const [name, tenant, address, node] of places) {
      const network = ['--network', `${tenant}-lan=${address}`, '--tenant', tenant]
      await cluster.ask('vm', 'create', name, '--cpu', '1', '--memory', '64MiB', ...network)
      await cluster.ask('vm', 'migrate', name, '--to', node)
    }

    for (const tenant of ['red', 'blue']) {
      await cluster.ask('network', 'wait', `${tenant}-lan`, '--timeout', '5m')
    }

    ports = { ...(await portsOf(cluster, 'red-lan')), ...(await portsOf(cluster, 'blue-lan')) }
    await Promise.all(places.map(([name, , , node]) => plugIn(lab.host(node), ports[name]!)))
  }, 1_800_000)
  afterAll(() => started.disposeAsync())

  it('reach each other across nodes through the kernel datapath', async () => {
    await expect.poll(() => ask(n1, 'web', addressOf('db')), PATIENCE).toBe('db on n2')
    await expect.poll(() => ask(n2, 'db', addressOf('web')), PATIENCE).toBe('web on n1')
    expect(await n1.ok('ovs-vsctl get bridge br-keelson datapath_type')).toMatch(/^"?system"?$/)

    const flows = await n1.ok(
      `ip netns exec web ping -c 2 -W 5 ${addressOf('db')} && ovs-dpctl dump-flows`,
    )

    expect(flows).toMatch(/set\(tunnel\(.*dst=10\.77\.0\.2,/)
    expect((await cluster.run('network', 'explain', 'web', 'db', '--port', 'tcp:80')).code).toBe(0)
  })

  it("cannot reach the other tenant's VMs", async () => {
    expect(await ask(n1, 'spy', addressOf('web'))).toBe('')
    const { code, stderr } = await cluster.run('network', 'explain', 'spy', 'web')
    expect([code, stderr]).toEqual([6, expect.stringContaining('do not reach')])
  })

  it('are reachable on the new node after a move', async () => {
    for (const [from, to] of [
      [n2, n1],
      [n1, n2],
    ] as const) {
      await plugIn(to, ports.db!)
      const { answered } = await callDuring(n1, 'web', addressOf('db'), `db on ${to.name}`, () =>
        cluster.ask('vm', 'migrate', 'db', '--to', to.name),
      )

      expect(answered).toEqual([`db on ${from.name}`, `db on ${to.name}`])
      await unplug(from, ports.db!)
    }
  })

  it('are reachable on the target as soon as a live migration switches over', async () => {
    const { authority, server, token } = await access(cluster.config)
    const client = connect(server, authority, token)

    /** As an engine that moves the guest: it runs here now. */
    const runsOn = ({ name }: LabHost) => {
      const phase = VirtualMachinePhase.VIRTUAL_MACHINE_PHASE_RUNNING
      const report = EngineReport.fromPartial({ name: 'stand-in', phase, node: name })
      const { reportVirtualMachine } = VirtualMachineServiceService
      return client.call(reportVirtualMachine, { name: 'db', report, gone: false })
    }

    await runsOn(n2)

    for (const [from, to] of [
      [n2, n1],
      [n1, n2],
    ] as const) {
      await cluster.ask('vm', 'migrate', 'db', '--to', to.name, '--no-wait')
      await cluster.ask('network', 'wait', 'red-lan', '--timeout', '5m')
      await plugIn(to, ports.db!)
      await connectAt(to, ports.db!, 'down', 0)

      const { answered, gapMs } = await callDuring(
        n1,
        'web',
        addressOf('db'),
        `db on ${to.name}`,
        async () => {
          const at = Number(await from.ok('date +%s')) + 5
          const [down, up] = [
            connectAt(from, ports.db!, 'down', at),
            connectAt(to, ports.db!, 'up', at),
          ]

          await Promise.all([down, up])
        },
      )

      process.stderr.write(`from ${from.name} to ${to.name}: ${Math.round(gapMs)} ms\n`)
      expect(answered).toEqual([`db on ${from.name}`, `db on ${to.name}`])
      await runsOn(to)
      await unplug(from, ports.db!)
    }

    client.close()
  })

  it('are reachable after a power cut while no coordinator runs', async () => {
    await cluster.coordinator.stop()
    await n2.powerCut()
    expect(await ask(n1, 'web', addressOf('db'))).toBe('')
    await n2.boot()
    await n2.ok(START_HOST)
    await cluster.startAgent('n2')

    // Open vSwitch may have lost a bridge that was made just before the cut.
    await n2.waitFor('ovs-vsctl br-exists br-keelson')
    await plugIn(n2, ports.db!)
    await expect.poll(() => ask(n1, 'web', addressOf('db')), PATIENCE).toBe('db on n2')
  })
})
