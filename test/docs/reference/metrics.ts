/** The metrics reference, from a scrape of a sample cluster and the hardware readings messages. */
import assert from 'node:assert'
import { type DescField, type DescMessage, ScalarType } from '@bufbuild/protobuf'
import { renderMetrics, timeCommits } from '@keelson/coordinator/telemetry/metrics'
import type { HardwareReadings } from '@keelson/shared/model'
import { clusterMetrics } from '../../../coordinator/src/telemetry/metrics/cluster.ts'
import { formatExposition } from '../../../coordinator/src/telemetry/metrics/exposition.ts'
import { nodeHardwareMetrics } from '../../../coordinator/src/telemetry/metrics/node-hardware.ts'
import { code, escapeText, type Page, table } from './page.ts'
import type { Api } from './proto.ts'
import { sampleTerm } from './sample-cluster.ts'

const TITLES = ['Metric', 'Type', 'Labels', 'Description']

interface SingleValue {
  readonly field: DescField
  readonly value: object
}

export async function metricsPage(api: Api): Promise<Page> {
  const standby = await renderMetrics({
    version: '',
    commits: timeCommits(),
    authorityExpiresAt: () => 0,
    forwardedCount: () => 0,
    term: () => undefined,
  })

  const cluster = await clusterMetrics(sampleTerm(), 0)
  const empty = cluster.filter(({ samples }) => samples.length === 0).map(({ name }) => name)
  assert(empty.length === 0, `the labels of ${empty} are unknown: add a value in sample-cluster.ts`)
  return {
    path: 'metrics.md',
    title: 'Metrics',
    source: 'coordinator/src/telemetry/metrics and proto/keelson/v1/hardware.proto',
    blocks: [
      'See [monitoring](../how-to/operate/monitoring.md) for how to scrape these metrics. A metric with no values is omitted.',
      '## Coordinator',
      'Every coordinator exports these metrics.',
      table(TITLES, rowsOf(standby)),
      '## Cluster',
      'Only the leader exports these metrics. Byte and packet counters cover the first 64 network ports of each node. Drops and errors cover all ports, once they are nonzero. VM usage is available only under libvirt.',
      table(TITLES, rowsOf(formatExposition(cluster))),
      '## Node hardware',
      "The leader exports these gauges for connected nodes, for up to 64 devices of each type per node. Each value comes from a field of [HardwareReadings](api/hardware.md#hardwarereadings), converted to the unit in the metric's name.",
      table(['Metric', 'Labels', 'Source field'], hardwareRows(api)),
    ],
  }
}

/** One row per metric of a Prometheus text exposition. */
function rowsOf(exposition: string): string[][] {
  const metrics = exposition.matchAll(/^# HELP (\S+) (.*)\n# TYPE \S+ (\w+)\n(.*)/gm)
  return [...metrics].sort().map(([, name = '', help = '', type = '', sample = '']) => {
    const labels = sample.match(/\w+(?==")/g) ?? []
    return [code(name), type, labels.map(code).join(', '), escapeText(help)]
  })
}

function hardwareRows(api: Api): string[][] {
  const message = api.files
    .flatMap((file) => file.messages)
    .find(({ name }) => name === 'HardwareReadings')!

  return singleValues(message).flatMap(({ field, value }) =>
    nodeHardwareMetrics([value as HardwareReadings]).map(({ name, samples }) => [
      code(name),
      Object.keys(samples[0]!.labels!).map(code).join(', '),
      `${code(field.name)}: ${api.commentOf(field)}`,
    ]),
  )
}

/** For each numeric field below a message, a value of the message with only that field set. */
function singleValues(message: DescMessage): SingleValue[] {
  return message.fields.flatMap((field): SingleValue[] => {
    const { localName, message: nested } = field
    if (field.enum || field.scalar === ScalarType.STRING) return []

    if (!nested || nested.typeName === 'google.protobuf.Timestamp') {
      return [{ field, value: { [localName]: 1 } }]
    }

    // The first field of a list entry identifies the device.
    const key = nested.fields[0]!.localName
    return singleValues(nested).map((inner) => ({
      field: inner.field,
      value: {
        [localName]: field.fieldKind === 'list' ? [{ [key]: '', ...inner.value }] : inner.value,
      },
    }))
  })
}
