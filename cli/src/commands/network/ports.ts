/** `keelson network port list`: list a network's ports with their VMs, nodes and addresses. */
import {
  ListNetworkPortsResponse,
  type NetworkPort,
  NetworkServiceService,
} from '@keelson/shared/api'
import { listPages } from '../../client/index.ts'
import { type Column, size } from '../../output/index.ts'
import { type Kind, listJson, listView } from '../../resource/index.ts'
import { argument, defineVerb, text } from '../../verb/index.ts'

const columns: readonly Column<NetworkPort>[] = [
  { title: 'PORT', cell: idOf },
  { title: 'NODE', cell: ({ node }) => node },
  { title: 'MAC', cell: ({ macAddress }) => macAddress },
  { title: 'ADDRESSES', cell: ({ ipAddresses }) => ipAddresses.join(',') },
  { title: 'ID', cell: ({ id }) => id ?? '' },
  { title: 'RECEIVES', cell: ({ reading }) => rate(reading?.rates?.receivedBytesPerSecond) },
  { title: 'SENDS', cell: ({ reading }) => rate(reading?.rates?.sentBytesPerSecond) },
  { title: 'LOST', cell: lost, right: true },
]

function rate(bytesPerSecond: number | bigint | undefined): string {
  return bytesPerSecond === undefined ? '' : `${size(bytesPerSecond)}/s`
}

/** Packets that were dropped or broken since the port is there. */
function lost({ reading }: NetworkPort): string {
  if (!reading) return ''

  const { receivedDrops, receivedErrors, sentDrops, sentErrors } = reading
  return String([receivedDrops, receivedErrors, sentDrops, sentErrors].reduce(sum, 0n))
}

const sum = (total: bigint, one: bigint | undefined) => total + (one ?? 0n)

/** How ports are shown; there is no more to say about one. */
const portKind: Kind<NetworkPort> = {
  singular: 'port',
  plural: 'ports',
  id: idOf,
  columns: () => columns,
  describe: (port, to) => to.table(columns, [port]),
}

function idOf({ interface: name, virtualMachine }: NetworkPort): string {
  return `${virtualMachine}/${name}`
}

/** `network port list`. */
export const ports = defineVerb({
  name: 'list',
  summary: "list a network's ports with their VMs, nodes and addresses",
  description:
    'A port is one interface of a VM. To bind an Open vSwitch interface to a port, add it to ' +
    'the integration bridge with external_ids:iface-id=<id>.',
  args: { name: argument('name of the network', 'network') },
  flags: { node: text('name', 'filter by node', { complete: 'node' }) },
  examples: ['network port list lan', 'network port list lan --node n1 -o json'],
  async run({ args: { name }, flags: { node = '' }, session }) {
    const client = await session.client()
    const { first, items } = await listPages(
      (pageSize, pageToken) =>
        client.call(NetworkServiceService.listNetworkPorts, {
          network: name,
          node,
          pageSize,
          pageToken,
        }),
      (page) => page.ports,
    )

    const json = ListNetworkPortsResponse.toJSON({ ...first, ports: items, nextPageToken: '' })
    await session.print(listView(portKind, items, listJson('ports', json)))

    const isTable = session.format === 'table' || session.format === 'wide'
    if (isTable && items.length === 0) session.progress.note('no VM is attached')
  },
})
