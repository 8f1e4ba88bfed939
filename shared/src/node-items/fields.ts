/**
 * Defines the field validators, such as for IP and MAC addresses, that the schemas of a node's
 * desired state share. An error message continues the sentence "FIELD VALUE ...".
 */
import { isIP } from 'node:net'
import * as v from 'valibot'

type DeepReadonly<T> = T extends object ? { readonly [K in keyof T]: DeepReadonly<T[K]> } : T

/** The type that a schema describes. */
export type Infer<S extends v.GenericSchema> = DeepReadonly<v.InferOutput<S>>

/** A string that passes `test`; `noun` names it in errors. */
export function text(
  noun: string,
  test: RegExp | ((value: string) => boolean),
): v.GenericSchema<string> {
  const message = `is not a valid ${noun}`
  const isValid = test instanceof RegExp ? (value: string) => test.test(value) : test
  return v.pipe(v.string(message), v.check(isValid, message))
}

/** An integer from `min` to `max`. */
export function integer(
  min: number = Number.MIN_SAFE_INTEGER,
  max: number = Number.MAX_SAFE_INTEGER,
): v.GenericSchema<number> {
  return v.pipe(
    v.number('is not an integer'),
    v.integer('is not an integer'),
    v.minValue(min, `is below ${min}`),
    v.maxValue(max, `is above ${max}`),
  )
}

function isIpAddress(value: string): boolean {
  // A zone such as %eth0 is meaningful on one node only.
  return isIP(value) !== 0 && !value.includes('%')
}

/** An IPv4 or IPv6 address. */
export const ipAddress = text('IP address', isIpAddress)

/** An IP address, or "" for none. */
export const ipAddressOrEmpty = text('IP address', (value) => value === '' || isIpAddress(value))

/** An address with a prefix length, such as "10.1.0.0/24". */
export const cidr = text('CIDR', (value) => {
  const [, address = '', length] = /^(.+)\/(\d{1,3})$/.exec(value) ?? []
  return isIpAddress(address) && Number(length) <= (isIP(address) === 4 ? 32 : 128)
})

/** Such as "02:00:00:00:00:01". */
export const macAddress = text('MAC address', /^([\da-f]{2}:){5}[\da-f]{2}$/i)

export const nodeName = text('node name', /^[a-z\d][a-z\d.-]{0,252}$/)

/** A DNS name. */
export const domain = text('domain', /^\w[\w.-]{0,252}$/)

/** A name that is only displayed. */
export const displayName = text('name', /^[^\0]*$/)

/** The UID of another item. */
export const itemUid = text('UID', /./)

/** The tunnel key of a network or router, which is the same on every node. */
export const datapathKey = integer(1, 0xff_ff_ff)

/** The tunnel key of a port within its network. */
export const portKey = integer(1, 0x7f_ff)

/** The bridge that leads to a physical network, and the VLAN there; 0 for untagged. */
export const physicalNetwork = v.object({
  bridge: text('bridge name', /^[\w.-]{1,15}$/),
  vlanId: integer(0, 4094),
})
