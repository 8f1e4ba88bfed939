/** vCenter or a single ESXi host as the source of an import. */
import { KeelsonError } from '@keelson/shared/errors'
import type { XmlElement } from '@rgrove/parse-xml'
import { usageError } from '../../../../../errors/index.ts'
import { readLine } from '../../../../../files/index.ts'
import type { Session } from '../../../../../verb/index.ts'
import type { ImportFlags } from '../../spec.ts'
import type { SourceServer } from '../source.ts'
import { openVsphereDisk } from './disk.ts'
import { all, nameIn, type ObjectRef, refOf, textAt } from './elements.ts'
import { openHttps, trustCertificate } from './https.ts'
import { logIn, type Properties, type VsphereSession } from './session.ts'
import { devicesOf, type PortGroup, readVsphereVm } from './vm.ts'

const EXAMPLE = 'for example: --from vsphere://reader@vsphere.local@vcenter.example.net'
/** A standard port group with this VLAN ID passes all VLANs to the guest. */
const TRUNK_VLAN = 4095

/** Logs in. The session lasts until `cleanup` is disposed. */
export async function connectVsphere(
  { terminal }: Session,
  { fingerprint, from, passwordFile }: ImportFlags,
  cleanup: AsyncDisposableStack,
): Promise<SourceServer> {
  // The error does not repeat the address, which may have a password.
  const [, userName, host] = /^vsphere:\/\/([^:]+)@([^@/]+)\/?$/.exec(from) ?? []
  const origin = URL.parse(`https://${host}`)
  if (!userName || !origin) {
    throw usageError('--from needs a user and a host, and takes no password', EXAMPLE)
  }

  const trusted = await trustCertificate(terminal, origin, fingerprint)
  const password = passwordFile
    ? await readLine(terminal.directory, passwordFile)
    : await terminal.askSecret?.(`Password of ${userName} on ${origin.host}: `)
  if (password === undefined) throw usageError('vSphere needs a password', 'pass --password-file')

  const https = cleanup.use(openHttps(origin, trusted, terminal.signal))
  return vsphereServer(cleanup.use(await logIn(https, origin, { userName, password }, terminal)))
}

function vsphereServer(session: VsphereSession): SourceServer {
  const vmRef = (id: string): ObjectRef => ({ type: 'VirtualMachine', id })
  const read = (ref: ObjectRef, ...paths: string[]): Promise<Properties['values']> =>
    session.retrying(() => session.read(ref, ...paths))

  let inventory: Properties[] | undefined

  async function portGroupsOf(
    config: XmlElement,
    host: ObjectRef,
  ): Promise<Map<string, PortGroup>> {
    const groups = new Map<string, PortGroup>()

    const add = (key: string, name: string, vlanId: string): void => {
      const vlan = Number(vlanId)
      groups.set(key, { name, vlan: vlan > 0 && vlan < TRUNK_VLAN ? vlan : undefined })
    }

    const path = 'config.network.portgroup'
    for (const spec of all((await read(host, path)).get(path), 'HostPortGroup.spec')) {
      add(textAt(spec, 'name'), nameIn(all(spec, 'name')[0]), textAt(spec, 'vlanId'))
    }

    for (const { text: id } of devicesOf(config).flatMap((one) =>
      all(one, 'backing.port.portgroupKey'),
    )) {
      const group = await read({ type: 'DistributedVirtualPortgroup', id }, 'name', 'config')
      add(
        id,
        nameIn(group.get('name')),
        textAt(group.get('config'), 'defaultPortConfig.vlan.vlanId'),
      )
    }

    return groups
  }

  return {
    async list() {
      const vms = await session.retrying(() => session.list(['VirtualMachine'], 'name'))

      // vCenter runs these helpers itself.
      return vms
        .map(({ ref, values }) => ({ id: ref.id, name: nameIn(values.get('name')) }))
        .filter(({ name }) => !/^vCLS[ -]/.test(name))
    },
    async describe(id) {
      const values = await read(vmRef(id), 'config', 'guest.net', 'snapshot', 'runtime.host')
      const config = values.get('config')
      if (!config) {
        throw new KeelsonError('FAILED_PRECONDITION', 'vSphere cannot read the configuration', {
          details: ["reconnect the VM's host and datastore"],
        })
      }

      return readVsphereVm({
        config,
        guestNics: all(values.get('guest.net'), 'GuestNicInfo'),
        hasSnapshots: values.has('snapshot'),
        portGroups: await portGroupsOf(config, refOf(values.get('runtime.host'))),
      })
    },
    async whyNotStopped(id) {
      const values = await read(vmRef(id), 'runtime.powerState', 'runtime.connectionState')
      const connection = values.get('runtime.connectionState')?.text
      if (connection !== 'connected') return `it is ${connection}, so its power state is unknown`

      const state = values.get('runtime.powerState')?.text
      if (state === 'poweredOff') return undefined

      if (state === 'suspended') {
        return 'it is suspended; resume it on the source, then shut it down'
      }

      return 'it is running; shut it down on the source, or pass --wait-for-shutdown'
    },
    async open(id, { name: key }, { cleanup }) {
      inventory ??= await session.retrying(() =>
        session.list(['Folder', 'Datacenter', 'Datastore'], 'name', 'parent'),
      )

      return openVsphereDisk(session, { vm: vmRef(id), key, inventory }, cleanup)
    },
    // Neither the UEFI variables nor a TPM's state can be read.
    readFirmware: async () => Buffer.alloc(0),
  }
}
