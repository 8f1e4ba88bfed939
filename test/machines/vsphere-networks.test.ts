/** What the import reads about a VM's networks from vcsim. */
import { mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { systemClock } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { connectVsphere } from '../../cli/src/commands/vm/import/server/vsphere/index.ts'
import { lacksParts } from '../kubernetes/operators/supplied-parts.ts'
import { startVsphere } from './vsphere.ts'

const MAC = '00:50:56:01:02:03'
const STATIC_ADDRESS = `<spec><identity xsi:type="CustomizationLinuxPrep">
  <hostName xsi:type="CustomizationFixedName"><name>erp</name></hostName><domain>test</domain></identity>
  <globalIPSettings/><nicSettingMap><adapter>
  <ip xsi:type="CustomizationFixedIp"><ipAddress>10.42.0.7</ipAddress></ip></adapter></nicSettingMap></spec>`

it.skipIf(lacksParts('the networks of vSphere', 'vcsim'))(
  'reads the VLAN of a distributed port group, and the address that VMware Tools reports',
  async () => {
    await using stack = new AsyncDisposableStack()
    const { path: directory } = stack.use(await mkdtempDisposable(join(tmpdir(), 'vsphere-')))
    const vsphere = stack.use(await startVsphere(directory))
    const disk = join(directory, 'disk')
    await writeFile(disk, Buffer.alloc(2 ** 20))

    const nic = `<device xsi:type="VirtualVmxnet3"><key>4000</key>
      ${await vsphere.createPortGroup('ERP %2f prod', 42)}
      <connectable><startConnected>true</startConnected></connectable>
      <addressType>manual</addressType><macAddress>${MAC}</macAddress></device>`

    const id = await vsphere.createVm({ name: 'erp', disks: [disk], devices: [nic] })
    await vsphere.act(id, 'CustomizeVM_Task', STATIC_ADDRESS)
    await vsphere.act(id, 'PowerOnVM_Task')

    const [, from, , passwordFile, , fingerprint] = vsphere.flags.split(' ')
    const terminal = { directory, clock: systemClock, signal: new AbortController().signal }
    const flags = { from, passwordFile, fingerprint }
    const server = await connectVsphere({ terminal } as never, flags as never, stack)

    expect((await server.describe(id)).interfaces).toMatchObject([
      { bridge: 'ERP / prod', vlan: 42, macAddress: MAC, ipAddresses: ['10.42.0.7'] },
    ])
  },
)
