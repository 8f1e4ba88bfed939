/** What a host is told of a bridge. */

import type { Bridge, BridgeSpec } from '@keelson/shared/model'
import { ownValue } from '../common/own-value.ts'

/**
 * A port with nothing but a name is told as its name. All else is an object: agents that do not
 * know such ports refuse the bridge instead of making half of it.
 */
export function toldBridge({ meta, spec }: Bridge): object {
  const { accessVlans = {}, bonds = [], datapath, mtuBytes, trial } = spec
  const settingsOf = (name: string) => ({
    ...(ownValue(accessVlans, name) !== undefined && { vlanId: accessVlans[name] }),
    ...(mtuBytes !== undefined && { mtuBytes }),
  })
  const ports = spec.ports.map((name) => {
    const settings = settingsOf(name)
    return Object.keys(settings).length === 0 ? name : { name, ...settings }
  })
  const bonded = bonds.map((bond) => ({ ...bond, ...settingsOf(bond.name) }))
  return { name: meta.name, ports: [...ports, ...bonded], datapath, ...(trial && { trial }) }
}

/** Its ports for people: "with eth1, bond0 (eth2, eth3)". */
export function describePorts({ bonds = [], ports }: BridgeSpec): string {
  const bonded = bonds.map(({ links, name }) => `${name} (${links.join(', ')})`)
  const all = [...ports, ...bonded]
  return all.length === 0 ? 'without ports' : `with ${all.join(', ')}`
}
