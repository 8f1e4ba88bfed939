/** Prometheus metrics of VM resource usage and port traffic, labelled with resource names. */
import type { HardwareReadings, PortReading } from '@keelson/shared/model'
import type { StateView } from '../../state/index.ts'
import type { Metric, Sample } from './exposition.ts'

/** Ports per node whose bytes and packets are exported; further ports only if they lose packets. */
const MOST_PORTS = 64

/** A counter: the field that has it, its name, and what it says. */
type Counter<Reading> = readonly [field: keyof Reading & string, name: string, help: string]

const OF_PORTS: readonly Counter<PortReading>[] = [
  ['receivedBytes', 'received_bytes', 'Bytes that the VM received.'],
  ['sentBytes', 'sent_bytes', 'Bytes that the VM sent.'],
  ['receivedPackets', 'received_packets', 'Packets that the VM received.'],
  ['sentPackets', 'sent_packets', 'Packets that the VM sent.'],
]

const LOSSES_OF_PORTS: readonly Counter<PortReading>[] = [
  ['receivedDrops', 'received_drops', 'Dropped packets to the VM.'],
  ['sentDrops', 'sent_drops', 'Dropped packets from the VM.'],
  ['receivedErrors', 'received_errors', 'Errors on packets to the VM.'],
  ['sentErrors', 'sent_errors', 'Errors on packets from the VM.'],
]

const OF_VMS = [
  ['cpuSeconds', 'cpu_seconds', 'CPU time used by the VM.'],
  ['diskReadBytes', 'disk_read_bytes', "Bytes read from the VM's disks."],
  ['diskWrittenBytes', 'disk_written_bytes', "Bytes written to the VM's disks."],
  ['diskReads', 'disk_reads', "Read operations on the VM's disks."],
  ['diskWrites', 'disk_writes', "Write operations on the VM's disks."],
  ['receivedBytes', 'received_bytes', "Bytes received on all of the VM's interfaces."],
  ['sentBytes', 'sent_bytes', "Bytes sent on all of the VM's interfaces."],
] as const

const MEMORY_OF_VMS = [
  ['memoryBytes', 'memory_bytes', 'Host memory used by the VM.'],
  ['guestMemoryBytes', 'guest_memory_bytes', 'Memory in use in the guest, excluding caches.'],
] as const

/** Metrics of VMs and ports on nodes that are connected. */
export function vmUsageMetrics(
  state: StateView,
  nodes: readonly HardwareReadings[],
): readonly Metric[] {
  return [...vmMetrics(state, nodes), ...portMetrics(state, nodes)]
}

function vmMetrics(state: StateView, nodes: readonly HardwareReadings[]): readonly Metric[] {
  const names = new Map(
    [...state.virtualMachines.values()].map(({ meta }) => [meta.uid, meta.name]),
  )

  const known = nodes.flatMap(({ machines, node }) =>
    (machines?.machines ?? []).flatMap((reading) => {
      const machine = names.get(reading.uid)
      return machine === undefined ? [] : [{ labels: { machine, node }, reading }]
    }),
  )

  const each = (field: (typeof OF_VMS | typeof MEMORY_OF_VMS)[number][0]) =>
    known.flatMap(({ labels, reading }) => sampleOf(labels, reading[field]))

  return [
    ...OF_VMS.map(([field, name, help]) =>
      metric('counter', `virtual_machine_${name}_total`, help, each(field)),
    ),
    ...MEMORY_OF_VMS.map(([field, name, help]) =>
      metric('gauge', `virtual_machine_${name}`, help, each(field)),
    ),
  ]
}

function portMetrics(state: StateView, nodes: readonly HardwareReadings[]): readonly Metric[] {
  const names = new Map(
    [...state.table('network').values()].flatMap(({ meta: { name: network } }) =>
      [...state.plugged.of(network).ports.values()].map((port) => [
        port.id,
        { network, port: `${port.machine}/${port.interface}` },
      ]),
    ),
  )

  const known = nodes.flatMap(({ node, ports }) =>
    (ports?.ports ?? []).flatMap((reading, index) => {
      const name = names.get(reading.id)
      return name ? [{ labels: { ...name, node }, reading, isFirst: index < MOST_PORTS }] : []
    }),
  )

  return [
    ...OF_PORTS.map(([field, name, help]) =>
      metric(
        'counter',
        `network_port_${name}_total`,
        help,
        known.flatMap(({ isFirst, labels, reading }) =>
          isFirst ? sampleOf(labels, Number(reading[field])) : [],
        ),
      ),
    ),
    ...LOSSES_OF_PORTS.map(([field, name, help]) =>
      metric(
        'counter',
        `network_port_${name}_total`,
        help,
        known.flatMap(({ labels, reading }) =>
          sampleOf(labels, Number(reading[field]) || undefined),
        ),
      ),
    ),
  ]
}

const sampleOf = (labels: Readonly<Record<string, string>>, value: number | undefined): Sample[] =>
  value === undefined ? [] : [{ labels, value }]

const metric = (type: Metric['type'], name: string, help: string, samples: Sample[]): Metric => ({
  name: `keelson_${name}`,
  help,
  type,
  samples,
})
