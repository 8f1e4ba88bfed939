/**
 * Lists a node's physical components, with the details needed to locate, order or return them.
 * Pure.
 */
import type { HardwareSection } from '@keelson/shared/model'

/** One part; what is not known is absent. */
export interface InventoryRow {
  readonly node: string
  readonly kind: 'machine' | 'board' | 'processor' | 'memory' | 'disk' | 'port' | 'gpu'
  /** Where it is: a slot, a bay, the name of a link. */
  readonly place: string
  readonly vendor?: string | undefined
  readonly model?: string | undefined
  readonly serial?: string | undefined
  readonly firmware?: string | undefined
  readonly sizeBytes?: number | undefined
  readonly speedMbps?: number | undefined
  readonly address?: string | undefined
  /** The other end of the cable. */
  readonly switch?: string | undefined
  readonly switchPort?: string | undefined
}

/** Every physical component of a node. */
export function inventoryRows(
  node: string,
  sections: readonly HardwareSection[],
): readonly InventoryRow[] {
  return sections.flatMap((section) => partsIn(section).map((part) => ({ node, ...part })))
}

function partsIn({ facts, name }: HardwareSection): readonly Omit<InventoryRow, 'node'>[] {
  if (facts === undefined) return []

  switch (name) {
    case 'system': {
      const { bios, board, product, serial, vendor } = facts
      const machine = { vendor, model: product, serial, firmware: bios?.version }
      return [
        { kind: 'machine', place: 'machine', ...machine },
        ...(board
          ? [
              {
                kind: 'board' as const,
                place: 'board',
                vendor: board.vendor,
                model: board.name,
                serial: board.serial,
              },
            ]
          : []),
      ]
    }
    case 'cpu':
      return facts.packages.map(({ id, microcode, modelName, vendor }) => ({
        kind: 'processor' as const,
        place: `socket ${id}`,
        vendor,
        model: modelName,
        firmware: microcode,
      }))
    case 'memory':
      return facts.dimms.map(({ locator, manufacturer, partNumber, serial, sizeBytes }) => ({
        kind: 'memory' as const,
        place: locator,
        vendor: manufacturer,
        model: partNumber,
        serial,
        sizeBytes,
      }))
    case 'disks':
      return facts.disks.map(({ bay, firmware, kernelName, model, serial, sizeBytes, vendor }) => ({
        kind: 'disk' as const,
        place: placeOf(bay?.slot, kernelName),
        vendor,
        model,
        serial,
        firmware,
        sizeBytes,
      }))
    case 'nics':
      return facts.links
        .filter(({ kind }) => kind === 'PHYSICAL')
        .map(({ firmware, mac, name: link, neighbour, permanentMac, speedMbps }) => ({
          kind: 'port' as const,
          place: link,
          firmware,
          speedMbps,
          address: permanentMac ?? mac,
          switch: neighbour?.systemName ?? neighbour?.chassisId,
          switchPort: neighbour?.portId,
        }))
    case 'pci':
      return facts.gpus.map(({ memoryBytes, model, pciAddress, vendor }) => ({
        kind: 'gpu' as const,
        place: pciAddress,
        vendor,
        model,
        sizeBytes: memoryBytes,
      }))
    default:
      return []
  }
}

/** Enclosures call a slot "3" or "Slot 03". */
function placeOf(slot: string | undefined, kernelName: string): string {
  if (slot === undefined) return kernelName
  return /^\d+$/.test(slot) ? `slot ${slot}` : slot
}
