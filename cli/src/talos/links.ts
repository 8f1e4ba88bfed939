/** Builds the inventory section "nics" from Talos resources. Pure. */
import { compact } from '@keelson/shared/hardware'
import type { LinkDuplex, LinkKind, NetworkLink, NicFacts } from '@keelson/shared/model'
import { byName } from '@keelson/shared/model'
import type { TalosResource } from './connection.ts'
import { asBoolean, asWholeNumber, type Spec, textOf } from './spec.ts'
import type { TalosView } from './view.ts'

/** The kernel's names of kinds of links. */
const KINDS: Readonly<Record<string, LinkKind>> = {
  bond: 'BOND',
  bridge: 'BRIDGE',
  vlan: 'VLAN',
  openvswitch: 'OVS_INTERNAL',
  vxlan: 'TUNNEL',
  geneve: 'TUNNEL',
  gre: 'TUNNEL',
  gretap: 'TUNNEL',
  ipip: 'TUNNEL',
  sit: 'TUNNEL',
  wireguard: 'TUNNEL',
}

/** Links of guests and pods come and go with them. */
const GUEST_KINDS = new Set(['veth', 'tun'])
const DUPLEXES: Readonly<Record<string, LinkDuplex>> = { Full: 'FULL', Half: 'HALF' }

/** Section "nics". */
export function nicFacts({ list, gap }: TalosView): NicFacts {
  const pci = new Map(list('pciDevices').map(({ id, spec }) => [id, spec]))
  const shown = list('links')
    .filter(({ spec }) => !GUEST_KINDS.has(textOf(spec, 'kind') ?? ''))
    .toSorted((a, b) => byName(a.id, b.id))

  const nameOf = (index: number | undefined) =>
    index === undefined || index === 0
      ? undefined
      : shown.find(({ spec }) => asWholeNumber(spec, 'index') === index)?.id

  const slavesOf = (master: Spec) =>
    shown
      .filter(({ spec }) => asWholeNumber(spec, 'masterIndex') === asWholeNumber(master, 'index'))
      .map(({ id }) => id)

  gap('links.permanentMac', 'Talos reports this only for physical adapters')
  return { links: shown.map((link) => describe(link, pci, nameOf, slavesOf)) }
}

function describe(
  { id, spec }: TalosResource,
  pci: ReadonlyMap<string, Spec>,
  nameOf: (index: number | undefined) => string | undefined,
  slavesOf: (master: Spec) => readonly string[],
): NetworkLink {
  const pciAddress = textOf(spec, 'busPath')
  const device = pciAddress === undefined ? undefined : pci.get(pciAddress)
  const kind = kindOf(spec, device)
  const flags = textOf(spec, 'flags')?.split(',')
  const adminUp = flags?.includes('UP')
  const speedMbps = asWholeNumber(spec, 'speedMbit')
  return compact({
    name: id,
    kind,
    mac: address(spec, 'hardwareAddr'),
    permanentMac: address(spec, 'permanentAddr'),
    mtu: asWholeNumber(spec, 'mtu'),
    adminUp,
    carrier: adminUp ? flags?.includes('LOWER_UP') : undefined,
    operstate: textOf(spec, 'operationalState')?.toLowerCase(),
    ...(adminUp && {
      // What a driver does not know is -1 as an unsigned number.
      speedMbps: speedMbps && speedMbps < 0xffff_fffe ? speedMbps : undefined,
      duplex: DUPLEXES[textOf(spec, 'duplex') ?? ''],
    }),
    pciAddress: device && pciAddress,
    driver: device && textOf(spec, 'driver'),
    driverVersion: device && textOf(spec, 'driverVersion'),
    firmware: device && textOf(spec, 'firmwareVersion'),
    vendorId: device && textOf(device, 'vendor_id'),
    deviceId: device && textOf(device, 'product_id'),
    master: nameOf(asWholeNumber(spec, 'masterIndex')),
    bond: kind === 'BOND' ? bondOf(spec, slavesOf(spec)) : undefined,
    bridge:
      kind === 'BRIDGE'
        ? compact({
            ports: slavesOf(spec),
            spanningTree: asBoolean(spec, 'bridgeMaster', 'stp', 'enabled'),
            vlanFiltering: asBoolean(spec, 'bridgeMaster', 'vlan', 'filteringEnabled'),
          })
        : undefined,
    vlan: kind === 'VLAN' ? vlanOf(spec, nameOf(asWholeNumber(spec, 'linkIndex'))) : undefined,
  })
}

/** Adapters have no kind; a function of an adapter has it in the name of its PCI device. */
function kindOf(spec: Spec, device: Spec | undefined): LinkKind {
  if (device !== undefined) {
    return /virtual function/i.test(textOf(device, 'product') ?? '')
      ? 'VIRTUAL_FUNCTION'
      : 'PHYSICAL'
  }

  if (textOf(spec, 'type') === 'loopback') return 'LOOPBACK'

  const kind = textOf(spec, 'kind')
  if (kind === undefined && textOf(spec, 'driver') !== undefined) return 'PHYSICAL'
  return KINDS[kind ?? ''] ?? 'VIRTUAL'
}

/** All zeros is no address. */
function address(spec: Spec, key: string): string | undefined {
  const text = textOf(spec, key)?.toLowerCase()
  return text === undefined || /^[0:]+$/.test(text) ? undefined : text
}

function bondOf(spec: Spec, slaves: readonly string[]) {
  return compact({
    mode: textOf(spec, 'bondMaster', 'mode'),
    slaves,
    lacpRate: textOf(spec, 'bondMaster', 'lacpRate'),
    transmitHashPolicy: textOf(spec, 'bondMaster', 'xmitHashPolicy'),
    minLinks: asWholeNumber(spec, 'bondMaster', 'minLinks'),
  })
}

function vlanOf(spec: Spec, parent: string | undefined) {
  const id = asWholeNumber(spec, 'vlan', 'vlanID')
  return id === undefined ? undefined : compact({ id, parent })
}
