/** `keelson node export`: export the hardware inventory as CSV or for NetBox. */
import { usageError } from '../../errors/index.ts'
import { type CsvRow, csv } from '../../output/index.ts'
import { argument, defineVerb, listingFlags, text } from '../../verb/index.ts'
import {
  fetchHardwareReports,
  inventoryRows,
  type NetboxPlace,
  netboxDevices,
  netboxInterfaces,
  netboxInventoryItems,
  netboxMacAddresses,
  type ReportedNode,
} from './hardware/index.ts'

type Exporter = (node: ReportedNode, place: NetboxPlace) => readonly CsvRow[]

const FORMATS: Readonly<Record<string, Exporter>> = {
  csv: ({ node, sections }) =>
    inventoryRows(node.meta?.name ?? '', sections).map((row) => {
      const { address, firmware, kind, model, node, place, serial, sizeBytes, speedMbps } = row
      return {
        node,
        kind,
        place,
        vendor: row.vendor,
        model,
        serial,
        firmware,
        sizeBytes,
        speedMbps,
        address,
        switch: row.switch,
        switchPort: row.switchPort,
      }
    }),
  'netbox-devices': netboxDevices,
  'netbox-interfaces': netboxInterfaces,
  'netbox-mac-addresses': netboxMacAddresses,
  'netbox-inventory-items': netboxInventoryItems,
}

/** `node export`. */
export const exportHardware = defineVerb({
  name: 'export',
  summary: 'export the hardware inventory as CSV or for NetBox',
  description:
    'csv has one row per component. The other formats are for bulk import into NetBox 4.2 or ' +
    'later, in this order: netbox-devices, netbox-interfaces, netbox-mac-addresses, ' +
    'netbox-inventory-items. The site, role, racks, manufacturers and device types must ' +
    'already exist. NetBox also accepts the output of -o json.',
  args: { format: argument(Object.keys(FORMATS).join(', '), Object.keys(FORMATS)) },
  flags: {
    selector: listingFlags.selector,
    site: text('name', 'for netbox-devices: NetBox site'),
    role: text('name', 'for netbox-devices: NetBox device role (default: Server)'),
  },
  examples: [
    'node export csv > parts.csv',
    'node export netbox-devices --site ams1 > devices.csv',
    'node export netbox-interfaces -l topology.kubernetes.io/rack=a -o json',
  ],
  async run({ args: { format }, flags: { role = 'Server', selector = '', site }, session }) {
    const exporter = FORMATS[format]
    if (exporter === undefined) {
      throw usageError(`unknown format "${format}"; use one of ${Object.keys(FORMATS).join(', ')}`)
    }

    if (format === 'netbox-devices' && site === undefined) {
      throw usageError('NetBox requires a site for each device; pass --site NAME')
    }

    const nodes = await fetchHardwareReports(await session.client(), selector)
    const rows = nodes.flatMap((node) => exporter(node, { role, site: site ?? '' }))
    await session.print({
      json: rows,
      names: nodes.map(({ node }) => `node/${node.meta?.name ?? ''}`),
      human: () => csv(rows, format === 'csv'),
    })
  },
})
