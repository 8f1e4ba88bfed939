/** `keelson network`: manage tenants' layer 2 networks across nodes. */

import { defineNoun } from '../../noun/index.ts'
import { defineGroup, text } from '../../verb/index.ts'
import { create } from './create.ts'
import { networkKind } from './kind.ts'
import { exportedSpec, withSubnetDefaults } from './manifest.ts'
import { ports } from './ports.ts'
import { trace } from './trace.ts'
import { update } from './update.ts'
import { waitForNetwork } from './wait.ts'

export const network = defineNoun(
  'manage overlay, VLAN and flat networks',
  {
    resource: 'Network',
    kind: networkKind,
    example: 'lan',
    isTenantOwned: true,
    list: {
      filters: { tenant: text('name', 'filter by tenant', { complete: 'tenant' }) },
      examples: ['network list', 'network list --tenant shop -o wide'],
    },
    show: { summary: "show a network's subnets, DHCP options and nodes" },
    remove: {
      summary: 'delete a network that has no attached VMs',
      description: 'The VNI or VLAN ID is released once every node has removed the network.',
    },
    wait: waitForNetwork,
    manifest: { spec: 'completed', complete: withSubnetDefaults, exported: exportedSpec },
  },
  [create, update, defineGroup('port', "list a network's ports", [ports]), trace],
)
