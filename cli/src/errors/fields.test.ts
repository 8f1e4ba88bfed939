import { KeelsonError } from '@keelson/shared/errors'
import { expect, it } from 'vitest'
import { translateFieldNames } from './index.ts'

it.each([
  ['vm create a', 'spec.compute.memory_bytes: 3 is no multiple', '--memory: 3 is no multiple'],
  ['vm create a', 'spec.disks[0].new_volume.spec: size 1024', '--disk: size 1024'],
  ['vm create a', 'spec.disks[1].volume: "A" is not a name', '--volume: "A" is not a name'],
  ['volume create a', 'spec.rules.nodes[0]: node name "A_B"', '--node: node name "A_B"'],
  ['vm create a --file a.yaml', 'spec.compute.memory_bytes: 3', 'compute.memoryBytes: 3'],
  ['vm create a --file=a.yaml', 'spec.disks[0].new_volume: x', 'disks[0].newVolume: x'],
  ['network create a', 'spec.subnets[0].gateway: "b"', '--gateway: "b"'],
  ['network create a', 'spec.subnets[1].dhcp.dns_servers[0]: x', '--dns: x'],
  ['network create a', 'spec.bridge_mappings[0].node_selector: x', '--bridge: x'],
  ['network update a', 'spec.routed_ranges[0]: x', '--routed-range: x'],
  ['bridge create a', 'spec.bonds[0].lacp: x', '--lacp: x'],
  ['bridge create a', 'spec.access_vlans: x', '--port: x'],
  ['network create a', 'spec: a token of "shop" may not', 'a token of "shop" may not'],
  ['placement simulate fail a', 'steps[0]: node "a" not found', 'step 1: node "a" not found'],
  ['placement simulate', 'steps[2].add_nodes.count: 5000 hosts', 'step 3: 5000 hosts'],
  ['placement capacity show', 'flavors[1].demand.rules.nodes[0]: x', 'flavor 2: x'],
  ['volume show a', 'volume "a" does not exist', 'volume "a" does not exist'],
])(
  'for the command "%s", any API field path in the error "%s" is translated into command-line terms',
  (line, message, told) => {
    const error = new KeelsonError('INVALID_ARGUMENT', message, { details: ['see'] })
    const found = translateFieldNames(line.split(' '), error)
    expect([found.message, found.code, found.details]).toEqual([told, 'INVALID_ARGUMENT', ['see']])
  },
)
