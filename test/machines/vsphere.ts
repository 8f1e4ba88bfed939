/** govmomi's vcsim on loopback, with real disks in its datastore, behind a proxy. */
import { execFileSync, spawn } from 'node:child_process'
import { copyFileSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { freePort } from '@keelson/shared/testing'
import { suppliedPart } from '../kubernetes/operators/supplied-parts.ts'
import { until } from '../programs/index.ts'
import { envelope, startVsphereProxy, type VsphereProxy } from './vsphere-proxy.ts'

/** A VM to create. Its disks are on one PVSCSI controller. */
export interface VsphereVm {
  readonly name: string
  /** Raw files. */
  readonly disks: readonly string[]
  /** Elements of the VM's spec that come before its devices. */
  readonly settings?: string
  readonly devices?: readonly string[]
}

/** The simulated vCenter or ESXi host. */
export interface Vsphere extends AsyncDisposable {
  /** The flags of `vm import` that reach it. */
  readonly flags: string
  readonly proxy: VsphereProxy
  /** Returns the VM's ID. */
  createVm(vm: VsphereVm): Promise<string>
  /** Adds a distributed port group, and returns the backing of an interface in it. */
  createPortGroup(name: string, vlanId: number): Promise<string>
  /** Calls a method of a VM, and waits for its task. */
  act(id: string, method: string, args?: string): Promise<string>
  /** The data file of a disk in the datastore. */
  flatFile(id: string, index: number): string
}

export const PASSWORD = 'p<a&ss "wörd'

const CONTROLLER = `<device xsi:type="ParaVirtualSCSIController"><key>1000</key>
  <busNumber>0</busNumber><sharedBus>noSharing</sharedBus></device>`

/** A disk at a unit of the controller. `backing` has further elements of its backing. */
export function diskDevice(unit: number, sizeBytes: number, backing = ''): string {
  return `<fileOperation>create</fileOperation><device xsi:type="VirtualDisk"><key>${2000 + unit}</key>
    <backing xsi:type="VirtualDiskFlatVer2BackingInfo"><fileName></fileName>
    <diskMode>persistent</diskMode>${backing}</backing><controllerKey>1000</controllerKey>
    <unitNumber>${unit}</unitNumber><capacityInKB>${sizeBytes / 1024}</capacityInKB></device>`
}

export async function startVsphere(directory: string, isEsx = false): Promise<Vsphere> {
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'pw'), `${PASSWORD}\r\n`)

  const port = await freePort()
  const model = isEsx ? ['-esx'] : ['-folder=1', '-cluster=0']
  const options = ['-l', `127.0.0.1:${port}`, '-tls=false', '-vm=0', ...model]
  const user = isEsx ? 'reader' : 'reader@vsphere.local'
  const login = ['-username', 'reader', '-password', PASSWORD]
  const child = spawn(
    'setpriv',
    ['--pdeathsig', 'KILL', suppliedPart('vcsim'), ...options, ...login],
    {
      env: { PATH: process.env.PATH, TMPDIR: directory },
      stdio: 'ignore',
    },
  )

  let cookie = ''

  async function call(method: string, type: string, id: string, args = ''): Promise<string> {
    const body = envelope(
      `<${method} xmlns="urn:vim25"><_this type="${type}">${id}</_this>${args}</${method}>`,
    )

    const response = await fetch(`http://127.0.0.1:${port}/sdk`, {
      method: 'POST',
      headers: { cookie },
      body,
    })

    cookie = response.headers.get('set-cookie')?.split(';')[0] ?? cookie

    const answer = await response.text()
    if (!response.ok) throw new Error(answer)
    return answer
  }

  const content = await until('vcsim', () =>
    call('RetrieveServiceContent', 'ServiceInstance', 'ServiceInstance').catch(() => undefined),
  )

  const valueIn = (xml: string, name: string): string =>
    new RegExp(`<${name}\\b[^>]*>(.*?)<`).exec(xml)?.[1] ?? ''

  const read = (type: string, id: string, path: string): Promise<string> =>
    call(
      'RetrieveProperties',
      'PropertyCollector',
      valueIn(content, 'propertyCollector'),
      `<specSet><propSet><type>${type}</type><pathSet>${path}</pathSet></propSet>
        <objectSet><obj type="${type}">${id}</obj></objectSet></specSet>`,
    )

  async function first(type: string): Promise<string> {
    const scope = `<container type="Folder">${valueIn(content, 'rootFolder')}</container><type>${type}</type><recursive>true</recursive>`
    const view = valueIn(
      await call('CreateContainerView', 'ViewManager', valueIn(content, 'viewManager'), scope),
      'returnval',
    )

    return valueIn(await read('ContainerView', view, 'view'), 'ManagedObjectReference')
  }

  async function finish(started: string): Promise<string> {
    const info = await until('a task', async () => {
      const answer = await read('Task', valueIn(started, 'returnval'), 'info')
      return /<state>(success|error)/.test(answer) ? answer : undefined
    })
    if (info.includes('<state>error')) throw new Error(info)
    return valueIn(info, 'result')
  }

  const password = PASSWORD.replace('&', '&amp;').replace('<', '&lt;')
  await call(
    'Login',
    'SessionManager',
    valueIn(content, 'sessionManager'),
    `<userName>${user}</userName><password>${password}</password>`,
  )

  const folder = valueIn(await read('Datacenter', await first('Datacenter'), 'vmFolder'), 'val')
  const pool = await first('ResourcePool')
  const datastore = valueIn(await read('Datastore', await first('Datastore'), 'name'), 'val')
  const files = new Map<string, string[]>()

  function exportDisks(id: string): Map<string, Buffer> {
    const converted = join(directory, 'export.vmdk')
    return new Map(
      files.get(id)!.map((file, unit) => {
        const format = ['-f', 'raw', '-O', 'vmdk', '-o', 'subformat=streamOptimized']
        execFileSync('qemu-img', ['convert', ...format, file, converted])
        return [`ParaVirtualSCSIController0:${unit}`, readFileSync(converted)]
      }),
    )
  }

  const proxy = await startVsphereProxy(port, exportDisks)
  const from = `--from vsphere://${user}@127.0.0.1:${proxy.port}`

  return {
    flags: `${from} --password-file ${join(directory, 'pw')} --fingerprint ${proxy.fingerprint}`,
    proxy,
    async createVm({ devices = [], disks, name, settings = '' }) {
      const home = `vm ${files.size} #ü`
      const changes = [
        CONTROLLER,
        ...disks.map((path, unit) => diskDevice(unit, statSync(path).size)),
        ...devices,
      ]

      const spec = `<config><name>${name}</name>${settings}<guestId>debian12_64Guest</guestId>
        <files><vmPathName>[${datastore}] ${home}/vm.vmx</vmPathName></files>
        <numCPUs>1</numCPUs><memoryMB>192</memoryMB>
        ${changes.map((one) => `<deviceChange><operation>add</operation>${one}</deviceChange>`).join('')}
        </config><pool type="ResourcePool">${pool}</pool>`

      const id = await finish(await call('CreateVM_Task', 'Folder', folder, spec))
      const hardware = await read('VirtualMachine', id, 'config.hardware')
      const descriptors = Array.from(hardware.matchAll(/] ([^<]*)\.vmdk</g), ([, path]) => path)
      const flat = disks.map(
        (_, unit) => globSync(`${directory}/**/${descriptors[unit]}-flat.vmdk`)[0]!,
      )

      for (const [unit, path] of disks.entries()) copyFileSync(path, flat[unit]!)

      files.set(id, flat)
      return id
    },
    async createPortGroup(name, vlanId) {
      const type = 'VmwareDistributedVirtualSwitch'
      const id = await first(type)
      const spec = `<spec><name>${name}</name><defaultPortConfig xsi:type="VMwareDVSPortSetting">
        <vlan xsi:type="VmwareDistributedVirtualSwitchVlanIdSpec"><inherited>false</inherited>
        <vlanId>${vlanId}</vlanId></vlan></defaultPortConfig><type>earlyBinding</type></spec>`

      await finish(await call('AddDVPortgroup_Task', type, id, spec))

      const groups = await read(type, id, 'portgroup')
      const uuid = valueIn(await read(type, id, 'uuid'), 'val')
      return `<backing xsi:type="VirtualEthernetCardDistributedVirtualPortBackingInfo"><port>
        <switchUuid>${uuid}</switchUuid>
        <portgroupKey>${groups.match(/dvportgroup-\d+/g)!.at(-1)}</portgroupKey></port></backing>`
    },
    act: async (id, method, args) => finish(await call(method, 'VirtualMachine', id, args)),
    flatFile: (id, index) => files.get(id)![index]!,
    async [Symbol.asyncDispose]() {
      proxy[Symbol.dispose]()
      child.kill('SIGKILL')
    },
  }
}
