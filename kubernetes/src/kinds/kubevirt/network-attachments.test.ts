import { VirtualMachine } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import { buildNetworkAttachment, keelsonNetworkPorts } from './network-attachments.ts'

const port = { name: 'eth0', network: 'lan', portKey: 3 }
const vm = VirtualMachine.fromPartial({
  status: { interfaces: [port, { name: 'old', network: 'vlan-7' }] },
})

it('selects only the VM interfaces that are connected to Keelson networks', () => {
  expect(keelsonNetworkPorts(vm)).toMatchObject([{ name: 'eth0' }])
})

it('names the bridge and the OVN port in the Multus network attachment', () => {
  const guest = { name: 'web', namespace: 'tenant-shop' }
  const { metadata, spec } = buildNetworkAttachment('web', guest, port, 'uid-eth0')
  expect(metadata).toMatchObject({ name: 'web-eth0', namespace: 'tenant-shop' })
  expect(JSON.parse(spec.config)).toMatchObject({
    type: 'ovs',
    bridge: 'br-keelson',
    args: { cni: { ovnPort: 'uid-eth0' } },
  })
})
