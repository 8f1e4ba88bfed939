/** The Grafana dashboard for one node. */

import type { Dashboard } from './dashboard.ts'
import { EXPECT_YES, lines, stat, type TableColumn, table } from './panels.ts'
import { DISK_TEMPERATURE, DISK_WEAR, FULL, memoryUsed, poolsUsed } from './queries.ts'

const HERE = '{node="$node"}'

/** For each disk of the node. */
function ofDisks(reading: string, look: Omit<TableColumn, 'query'> = {}): TableColumn {
  return { ...look, query: `max by (disk) (keelson_node_disk_${reading}${HERE})` }
}

const ERRORS = { colours: ['text', [1, 'orange']] } as const

/** One node, selected at the top or in the node table. */
export const nodeDashboard: Dashboard = {
  uid: 'keelson-host',
  title: 'one node',
  description: 'Health and hardware metrics of one node.',
  choices: { node: { title: 'Node', query: 'label_values(keelson_node_online, node)' } },
  rows: [
    [
      4,
      stat('Online', `max(keelson_node_online${HERE})`, EXPECT_YES),
      stat('Schedulable', `max(keelson_node_schedulable${HERE})`, EXPECT_YES),
      stat('Up for', `max(keelson_node_uptime_seconds${HERE})`, { unit: 's', decimals: 0 }),
      stat('Memory in use', memoryUsed(HERE), FULL),
      stat('Pools in use', poolsUsed('node', HERE), FULL),
      stat('Hottest disk', `max(keelson_node_disk_temperature_celsius${HERE})`, DISK_TEMPERATURE),
      stat('Most worn disk', `max(keelson_node_disk_wear_used_ratio${HERE})`, DISK_WEAR),
      stat('Clock is ahead by', `max(keelson_node_clock_offset_seconds${HERE})`, { unit: 's' }),
    ],
    [
      8,
      lines('Load', {
        '1 minute': `max(keelson_node_load_1m${HERE})`,
        '5 minutes': `max(keelson_node_load_5m${HERE})`,
        '15 minutes': `max(keelson_node_load_15m${HERE})`,
      }),
      lines(
        'Memory',
        {
          'in use': `max(keelson_node_memory_total_bytes${HERE}) - max(keelson_node_memory_available_bytes${HERE})`,
          all: `max(keelson_node_memory_total_bytes${HERE})`,
        },
        { unit: 'bytes' },
      ),
      lines('Pools', { '{{pool}}': poolsUsed('pool', HERE) }, FULL),
    ],
    [
      9,
      table('Disks', {
        labels: { disk: 'Disk' },
        width: 320,
        query: `max by (disk) (keelson_node_disk_temperature_celsius${HERE} or keelson_node_disk_power_on_seconds${HERE})`,
        order: ['-Worn'],
        columns: {
          Temperature: ofDisks('temperature_celsius', DISK_TEMPERATURE),
          Worn: ofDisks('wear_used_ratio', { ...DISK_WEAR, min: 0, max: 1, isBar: true }),
          'Spare left': ofDisks('spare_ratio', { unit: 'percentunit' }),
          'Media errors': ofDisks('media_errors', ERRORS),
          Reallocated: ofDisks('reallocated_sectors', ERRORS),
          Pending: ofDisks('pending_sectors', ERRORS),
          'Damaged transfers': ofDisks('crc_errors', ERRORS),
          'Under power': ofDisks('power_on_seconds', { unit: 's' }),
        },
      }),
    ],
    [
      8,
      lines(
        'Disk temperatures',
        { '{{disk}}': `max by (disk) (keelson_node_disk_temperature_celsius${HERE})` },
        { unit: 'celsius' },
      ),
      lines(
        'BMC temperatures',
        {
          '{{sensor}}':
            'max by (sensor) (keelson_node_bmc_sensor_value{node="$node",sensor=~"(?i).*temp.*"})',
        },
        { unit: 'celsius' },
      ),
      lines('Link carrier changes', {
        '{{link}}': `max by (link) (increase(keelson_node_link_carrier_changes${HERE}[10m]))`,
      }),
    ],
  ],
}
