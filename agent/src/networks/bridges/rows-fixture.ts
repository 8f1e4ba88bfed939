/** Test fixture: builds Open vSwitch ports and interfaces as they are read from OVSDB. */
import type { SwitchLink, SwitchPort } from './switch.ts'

/** A link that is well. */
export function linkRow(name: string, over: Partial<SwitchLink> = {}): SwitchLink {
  return {
    row: name,
    name,
    isInternal: false,
    number: 1,
    error: undefined,
    isDown: false,
    hasCarrier: true,
    speedBps: 10e9,
    isAgreed: undefined,
    mtuBytes: 1_500,
    wantedMtuBytes: undefined,
    ...over,
  }
}

/** A port of item "u1" with these links. */
export function portRow(
  name: string,
  links: readonly SwitchLink[] = [linkRow(name)],
  over: Partial<SwitchPort> = {},
): SwitchPort {
  const settings = { bondMode: undefined, lacp: undefined, vlanId: undefined, asked: '' }
  return { row: name, name, uid: 'u1', links, ...settings, ...over }
}
