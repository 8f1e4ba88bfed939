import type { DesiredItem } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { readDesiredNetworking } from './desired-state.ts'
import {
  buildNetworkItemReport,
  NO_OBSERVED_NETWORKING,
  type ObservedNetworking,
} from './status.ts'
import { createTenant } from './testing/index.ts'

const [h1, h2] = [1, 2].map((n) => ({ node: `h${n}`, tunnelAddress: `10.77.0.${n}` }))
const red = createTenant('red', 51)
const network = red.network(h1!)
const port = red.port(11, h1!)
const leaving: DesiredItem = { ...network, intent: 'Absent', spec: {} }
const items = (...settled: DesiredItem[]) => ({ settled: new Set(settled) })

it.each<
  [what: string, item: DesiredItem, known: Partial<ObservedNetworking>, fate: object | undefined]
>([
  ['a new network', network, {}, { phase: 'Pending', message: 'being set up' }],
  [
    'a network whose setup is overdue',
    network,
    { isLate: true },
    { message: expect.stringContaining('journalctl') },
  ],
  ['a ready network', network, items(network), { phase: 'Ready', message: '', status: {} }],
  [
    'a network without its bridge',
    network,
    { ...items(network), missing: new Map([[red.uid, 'br-lan']]) },
    { phase: 'Pending', message: 'there is no bridge br-lan yet' },
  ],
  ['a network that is being removed', leaving, {}, { phase: 'Pending', message: 'being removed' }],
  ['a removed network', leaving, items(leaving), { phase: 'Absent' }],
  ['a port', port, items(port), { phase: 'Ready', status: { plugged: false } }],
  [
    'a port in use',
    port,
    { ...items(port), plugged: new Set([port.uid]) },
    { status: { plugged: true } },
  ],
  [
    'an invalid port',
    red.port(11, h1!, { key: 0 }),
    {},
    { phase: 'Failed', message: 'port refused: key 0 is below 1' },
  ],
  ['a port of another node', red.port(12, h2!), {}, undefined],
])(
  "a network item's status is derived from the observed OVN state: %s",
  (_, item, known, expected) => {
    const document = readDesiredNetworking(item.kind === 'port' ? [network, item] : [item], 'h1')
    const told = buildNetworkItemReport(
      item,
      document,
      { ...NO_OBSERVED_NETWORKING, ...known },
      'h1',
    )
    if (expected === undefined) expect(told).toBeUndefined()
    else expect(told).toMatchObject(expected)
  },
)
