/** Fields that several specs have, and how specs are read. Their texts end up in rules. */
import { KeelsonError } from '@keelson/shared/errors'
import { type Check, shape, text, where, whole } from './checks.ts'

/** Checks of all fields of a type. */
export type Fields<T> = { readonly [K in keyof T]-?: Check }

/** What people call it. */
export const ANY_TEXT = text(/^[^\0]*$/)
/** Uid of another item. */
export const UID = text(/./)
/** Number of a network, of which packets have 24 bits. */
export const NETWORK_KEY = whole(1, 0xff_ff_ff)
/** Number of a port in its network. */
export const PORT_KEY = whole(1, 0x7f_ff)
/** Name of a host. */
export const HOST = text(/^[a-z0-9][a-z0-9.-]{0,252}$/)
/** As "02:00:00:00:00:01". */
export const MAC_ADDRESS = text(/^([0-9a-f]{2}:){5}[0-9a-f]{2}$/i)
/** True or false. */
export const SWITCH = where((value) => typeof value === 'boolean')
/** A bridge with a wire, and a VLAN there. */
export const PHYSICAL = shape({ bridge: text(/^[\w.-]{1,15}$/), vlanId: whole(0, 4094) })

/** A spec of this shape. Raises INVALID_ARGUMENT that says where it is wrong. */
export function readSpec<T>(what: string, fields: Fields<T>, spec: object): T {
  const problem = shape(fields)(spec)
  if (problem === undefined) return spec as T
  throw new KeelsonError('INVALID_ARGUMENT', `${what} refused: ${problem.slice(1)}`)
}
