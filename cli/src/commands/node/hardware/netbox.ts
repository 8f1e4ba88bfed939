/**
 * Formats node hardware for NetBox's import forms. NetBox resolves references (site, role,
 * manufacturer, device type, rack) by name and rejects unknown ones, so only required references
 * and racks are included. Pure.
 */

import type { NetworkLink } from '@keelson/shared/model'
import { RACK_LABEL, sectionFacts } from '@keelson/shared/model'
import type { CsvRow } from '../../../output/index.ts'
import type { ReportedNode } from './fleet.ts'
import { inventoryRows } from './inventory-rows.ts'

/** Device fields that NetBox requires and a node cannot report. */
export interface NetboxPlace {
  readonly site: string
  readonly role: string
}

export function netboxDevices({ node, sections }: ReportedNode, place: NetboxPlace): CsvRow[] {
  const system = sectionFacts({ node: '', collectedAt: 0, sections }, 'system')
  return [
    {
      name: node.meta?.name,
      role: place.role,
      manufacturer: system?.vendor,
      device_type: system?.product,
      serial: system?.serial,
      status: 'active',
      site: place.site,
      rack: node.meta?.labels[RACK_LABEL],
    },
  ]
}

/** Interfaces: ports and bonds, bonds first because ports refer to them. */
export function netboxInterfaces({ node, sections }: ReportedNode): CsvRow[] {
  const links = linksOf(sections)
  const bonds = new Set(links.filter(({ kind }) => kind === 'BOND').map(({ name }) => name))
  return links
    .toSorted((a, b) => Number(b.kind === 'BOND') - Number(a.kind === 'BOND'))
    .map((link) => ({
      device: node.meta?.name,
      name: link.name,
      type: interfaceType(link),
      lag: link.master !== undefined && bonds.has(link.master) ? link.master : undefined,
      enabled: link.adminUp ?? true,
      mtu: link.mtu,
      // NetBox counts in kbit/s.
      speed: link.speedMbps === undefined ? undefined : link.speedMbps * 1_000,
      duplex: link.duplex?.toLowerCase(),
    }))
}

/** Hardware addresses, which are things of their own since NetBox 4.2. */
export function netboxMacAddresses({ node, sections }: ReportedNode): CsvRow[] {
  return linksOf(sections).flatMap(({ kind, mac, name, permanentMac }) => {
    const address = permanentMac ?? mac
    // A bond borrows the address of one of its ports.
    if (address === undefined || kind === 'BOND') return []

    const device = node.meta?.name
    return [{ mac_address: address, device, interface: name, is_primary: true }]
  })
}

/** Inventory items: what is inside the device. */
export function netboxInventoryItems({ node, sections }: ReportedNode): CsvRow[] {
  return inventoryRows(node.meta?.name ?? '', sections)
    .filter(({ kind }) => kind !== 'machine' && kind !== 'port')
    .map(({ firmware, kind, model, node: device, place, serial, vendor }) => ({
      device,
      name: kind === 'board' ? place : `${kind} ${place}`,
      status: 'active',
      // Longer ones are refused.
      part_id: model?.slice(0, 50),
      serial: serial?.slice(0, 50),
      discovered: true,
      description: [vendor, model, firmware && `firmware ${firmware}`].filter(Boolean).join(', '),
    }))
}

function linksOf(sections: ReportedNode['sections']): readonly NetworkLink[] {
  const facts = sectionFacts({ node: '', collectedAt: 0, sections }, 'nics')
  return (facts?.links ?? []).filter(({ kind }) => kind === 'PHYSICAL' || kind === 'BOND')
}

/** Ports report no connector type, and no speed while down, so the usual type is assumed. */
const TYPES: Readonly<Record<number, string>> = {
  100: '100base-tx',
  1000: '1000base-t',
  2500: '2.5gbase-t',
  5000: '5gbase-t',
  10000: '10gbase-x-sfpp',
  25000: '25gbase-x-sfp28',
  40000: '40gbase-x-qsfpp',
  50000: '50gbase-x-sfp56',
  100000: '100gbase-x-qsfp28',
  200000: '200gbase-x-qsfp56',
  400000: '400gbase-x-qsfpdd',
}

function interfaceType({ kind, speedMbps }: NetworkLink): string {
  return kind === 'BOND' ? 'lag' : (TYPES[speedMbps ?? 0] ?? 'other')
}
