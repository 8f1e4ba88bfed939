/** State invariants for networks: keys and addresses are unique. */
import type { Violation } from '@keelson/shared/model'
import type { StateView } from './cluster-state.ts'
import { createNetworkIndex, NETWORK_MEMBER_KINDS } from './network-index.ts'

type Report = (rule: Violation['rule'], subject: string, message: string) => void

/** Networks and routers share one space of numbers. */
function segmentsAreUnique(state: StateView, report: Report): void {
  const owners = new Map<number, string>()

  const claim = (key: number, owner: string) => {
    const other = owners.get(key)
    if (other !== undefined) report('segment-unique', owner, `has ${key}, as ${other} has`)

    owners.set(key, owner)
  }

  for (const { key, meta } of state.table('network').values()) claim(key, `network/${meta.name}`)

  for (const { joinKey, key, meta } of state.table('router').values()) {
    for (const one of [key, joinKey]) claim(one, `router/${meta.name}`)
  }
}

function portsAreUnique(state: StateView, report: Report): void {
  const seen = new Map<string, string>()
  for (const { meta, status } of state.virtualMachines.values()) {
    for (const one of status.interfaces) {
      if (one.portKey === undefined) continue

      const owner = `vm/${meta.name}`
      const marks = [
        `port ${one.portKey} of ${one.network}`,
        one.macAddress,
        ...one.ipAddresses.map((address) => `${address} in ${one.network}`),
      ]

      for (const mark of marks) {
        const other = seen.get(mark)
        if (other !== undefined) report('port-unique', owner, `has ${mark}, as ${other} has`)

        seen.set(mark, owner)
      }

      if (!state.table('network').has(one.network)) {
        report('port-network-exists', owner, `network "${one.network}" does not exist`)
      }
    }
  }
}

/** Two networks with one prefix would get each other's traffic. */
function prefixesAreUnique(state: StateView, report: Report): void {
  const owners = new Map<string, string>()
  for (const { meta, spec } of state.table('network').values()) {
    if (spec.ipv6From === undefined) continue

    const owner = `network/${meta.name}`
    const prefix = spec.subnets.find(({ cidr }) => cidr.includes(':'))?.cidr ?? 'no prefix'
    const other = owners.get(prefix)
    if (other !== undefined) report('prefix-unique', owner, `has ${prefix}, as ${other} has`)

    owners.set(prefix, owner)

    if (!state.table('network').get(spec.ipv6From)?.spec.routedRanges) {
      report('prefix-range-exists', owner, `network "${spec.ipv6From}" has no routed range`)
    }
  }
}

/** The index is maintained incrementally, and must match a full rebuild. */
function indexMatchesRebuild(state: StateView, report: Report): void {
  const rebuilt = createNetworkIndex()
  for (const kind of NETWORK_MEMBER_KINDS) {
    for (const [id, value] of state.table(kind).entries()) {
      rebuilt.replace({ kind, id, value } as Parameters<typeof rebuilt.replace>[0])
    }
  }

  for (const name of state.table('network').sortedIds()) {
    const [actual, expected] = [state.plugged, rebuilt].map((index) => {
      const { addresses, keys, nodes, router } = index.of(name)
      return JSON.stringify([[...addresses].sort(), [...keys].sort(), nodes, router])
    })
    if (actual !== expected) {
      report('network-index', `network/${name}`, `is ${actual}, not ${expected}`)
    }
  }
}

/** Checked with all others. */
export const NETWORK_INVARIANTS = [
  segmentsAreUnique,
  portsAreUnique,
  prefixesAreUnique,
  indexMatchesRebuild,
] as const
