import { type HardwareReadings, NO_METRICS, NO_RULES } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { admitNetworkSpec } from '../../kinds/index.ts'
import { createPopulatedWorld, helloOf, vmSpec } from '../../testing/index.ts'
import { formatExposition } from './exposition.ts'
import { vmUsageMetrics } from './vm-usage.ts'

it('labels metrics with VM and port names, and omits unknown VMs and ports', () => {
  const { run, state } = createPopulatedWorld()
  run('RecordHello', 'n0', { hello: helloOf('n0'), address: '10.0.0.1' })

  const spec = admitNetworkSpec({
    kind: 'Geneve',
    vni: 0,
    vlanId: 0,
    physicalNetwork: '',
    bridgeMappings: [],
    mtuBytes: 0,
    allowSpoofing: false,
    isolatePorts: false,
    sharedWithChildren: false,
    subnets: [],
  })

  run('CreateNetwork', 'lan', { name: 'lan', labels: {}, spec })

  const interfaces = [{ name: 'eth0', network: 'lan', macAddress: '', ipAddresses: [] }]
  const vm = vmSpec({ interfaces, rules: { ...NO_RULES, nodes: ['n0'] } })
  run('CreateVirtualMachine', 'web', { name: 'web', labels: {}, spec: vm, volumeUids: [] })

  const [port] = state.plugged.of('lan').ports.values()
  const { uid } = state.virtualMachines.get('web')!.meta
  const counters = { receivedBytes: 7, sentBytes: 8 }
  const disk = { diskReadBytes: 0, diskWrittenBytes: 0, diskReads: 0, diskWrites: 0 }
  const passed = {
    ...counters,
    receivedPackets: 1,
    sentPackets: 2,
    receivedDrops: 3,
    sentDrops: 0,
    receivedErrors: 0,
    sentErrors: 0,
  }

  const unknown = Array.from({ length: 64 }, (_, index) => ({ id: `0${index}`, ...passed }))
  const used = { ...counters, ...disk, cpuSeconds: 1.5, memoryBytes: 2 ** 20 }

  const metrics = (more: Partial<HardwareReadings>): HardwareReadings => {
    return { node: 'n0', collectedAt: 0, ...NO_METRICS, ...more }
  }

  const linesOf = (more: Partial<HardwareReadings>) =>
    formatExposition(vmUsageMetrics(state, [metrics(more)]))
      .split('\n')
      .filter((line) => line !== '' && !line.startsWith('#'))

  const machines = [uid, 'unknown'].map((one) => ({ uid: one, ...used }))
  expect(linesOf({ machines: { collectedAt: 0, machines } })).toEqual([
    'keelson_virtual_machine_cpu_seconds_total{machine="web",node="n0"} 1.5',
    'keelson_virtual_machine_disk_read_bytes_total{machine="web",node="n0"} 0',
    'keelson_virtual_machine_disk_written_bytes_total{machine="web",node="n0"} 0',
    'keelson_virtual_machine_disk_reads_total{machine="web",node="n0"} 0',
    'keelson_virtual_machine_disk_writes_total{machine="web",node="n0"} 0',
    'keelson_virtual_machine_received_bytes_total{machine="web",node="n0"} 7',
    'keelson_virtual_machine_sent_bytes_total{machine="web",node="n0"} 8',
    'keelson_virtual_machine_memory_bytes{machine="web",node="n0"} 1048576',
  ])

  const own = { id: port!.id, ...passed }
  const labels = '{network="lan",port="web/eth0",node="n0"}'
  const drops = `keelson_network_port_received_drops_total${labels} 3`
  expect(linesOf({ ports: { collectedAt: 0, ports: [own, ...unknown] } })).toEqual([
    `keelson_network_port_received_bytes_total${labels} 7`,
    `keelson_network_port_sent_bytes_total${labels} 8`,
    `keelson_network_port_received_packets_total${labels} 1`,
    `keelson_network_port_sent_packets_total${labels} 2`,
    drops,
  ])

  // Of the 65th port only what went wrong.
  expect(linesOf({ ports: { collectedAt: 0, ports: [...unknown, own] } })).toEqual([drops])
})
