/** The identifiers by which a fencer recognizes a node's BMC. */
import type { BmcCommand, HardwareSection } from '@keelson/shared/model'
import { createTally, type StateView } from '../../../state/index.ts'

type Identity = Pick<BmcCommand, 'uuid' | 'serial'>

/** Values that board vendors leave in the firmware of many servers. */
const PLACEHOLDER = /^[0f-]*$|-0006-000700080009$|^0?1234567890?$/i

const COUNTS = {
  uuid: createTally((section: HardwareSection) => identifier(section, 'uuid')),
  serial: createTally((section: HardwareSection) => identifier(section, 'serial')),
}

/** A node's UUID and serial number. Each is empty unless it identifies only this node. */
export function systemIdentity({ inventory }: StateView, node: string): Identity {
  const unique = (field: keyof Identity): string => {
    const value = identifier(inventory.get(`${node}/system`), field)
    return COUNTS[field](inventory).get(value) === 1 && !PLACEHOLDER.test(value) ? value : ''
  }

  return { uuid: unique('uuid'), serial: unique('serial') }
}

function identifier(section: HardwareSection | undefined, field: keyof Identity): string {
  return section?.name === 'system' ? (section.facts?.[field] ?? '') : ''
}
