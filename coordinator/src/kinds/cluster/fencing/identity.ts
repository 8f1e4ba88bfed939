/** The identifiers by which a fencer recognizes a node's BMC. */
import type { BmcCommand, HardwareSection } from '@keelson/shared/model'
import { createTally, type StateView } from '../../../state/index.ts'

type Identity = Pick<BmcCommand, 'uuid' | 'serial'>

/** Values that board vendors leave in the firmware of many servers. */
const PLACEHOLDER = /^[0f-]*$|-0006-000700080009$|^0?1234567890?$/i

const NODE_COUNTS_BY_VALUE = {
  uuid: createTally((section: HardwareSection) => identifier(section, 'uuid')),
  serial: createTally((section: HardwareSection) => identifier(section, 'serial')),
}

/**
 * The system UUID and serial number by which a fencer recognizes the node's BMC. A value is
 * returned as empty if another node reports it too, or if it is a vendor's placeholder.
 */
export function systemIdentity({ inventory }: StateView, node: string): Identity {
  const valueIfUnique = (field: keyof Identity): string => {
    const value = identifier(inventory.get(`${node}/system`), field)
    const nodeCountByValue = NODE_COUNTS_BY_VALUE[field](inventory)
    const isUnique = nodeCountByValue.get(value) === 1
    return isUnique && !PLACEHOLDER.test(value) ? value : ''
  }

  return { uuid: valueIfUnique('uuid'), serial: valueIfUnique('serial') }
}

function identifier(section: HardwareSection | undefined, field: keyof Identity): string {
  return section?.name === 'system' ? (section.facts?.[field] ?? '') : ''
}
