/**
 * Reads port traffic counters from Open vSwitch. It polls two columns once a minute, because a
 * monitor would receive all counters every five seconds.
 */
import { KeelsonError } from '@keelson/shared/errors'
import type { PortReading, PortReadings } from '@keelson/shared/model'
import type { Clock } from '@keelson/shared/runtime'
import { byName, type PortCounters, type SysReader } from '../../hardware/index.ts'
import { connect, decodeStringMap, type OvsRow } from '../ovsdb/index.ts'

/** Where the server of Open vSwitch listens. */
const SOCKET = '/run/openvswitch/db.sock'
const PERIOD_MS = 60_000
/** Keelson's port IDs consist of a VM's UID and an interface name. */
const PORT_ID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}-./
/** OVN connects a NAT gateway with two patch ports. This one is on the external bridge. */
const GATEWAY_PATCH = /^patch-([^/]+)\/exit\/street\/wire-to-/
const QUESTION = {
  op: 'select',
  table: 'Interface',
  where: [],
  columns: ['name', 'external_ids', 'statistics'],
}

/** Port counters of the node below the reader's root; empty without Open vSwitch. */
export function createPortCounters(reader: SysReader, clock: Clock): PortCounters {
  let fresh: PortReadings | undefined
  let problem: string | undefined
  return {
    probe: {
      name: 'counters of ports',
      periodMs: PERIOD_MS,
      tells: [],
      async ask(signal) {
        problem = undefined
        if (!reader.exists(SOCKET)) return

        try {
          const rows = await askSwitch(reader.hostPath(SOCKET), clock)
          const ports = [...readPorts(rows), ...readGateways(rows)]
          fresh = { collectedAt: clock.now(), ports }
        } catch (error) {
          problem = KeelsonError.from(error).message
        }

        signal?.throwIfAborted()
      },
    },
    take() {
      const told = fresh
      fresh = undefined
      return told
    },
    problem: () => problem,
  }
}

async function askSwitch(path: string, clock: Clock): Promise<readonly OvsRow[]> {
  const nothing = () => undefined
  const connection = await connect({ path, clock, onNotice: nothing, onEnd: nothing })
  try {
    const [answer] = (await connection.call('transact', ['Open_vSwitch', QUESTION])) as [
      { readonly rows?: readonly OvsRow[] } | undefined,
    ]

    return answer?.rows ?? []
  } finally {
    connection.close()
  }
}

/** Ports of networks among the interfaces of a switch, in order of id. */
function readPorts(rows: readonly OvsRow[]): readonly PortReading[] {
  return rows
    .flatMap((row) => {
      const id = decodeStringMap(row.external_ids).get('iface-id') ?? ''
      return PORT_ID.test(id) ? countersOf(id, decodeStringMap(row.statistics)) : []
    })
    .sort((a, b) => byName(a.id, b.id))
}

function readGateways(rows: readonly OvsRow[]): readonly PortReading[] {
  return rows.flatMap((row) => {
    const router = GATEWAY_PATCH.exec(String(row.name))?.[1]
    return router ? countersOf(`${router}/gateway`, decodeStringMap(row.statistics)) : []
  })
}

/** Traffic that the switch receives is traffic that the VM or gateway sends. */
function countersOf(id: string, statistics: ReadonlyMap<string, unknown>): PortReading {
  // The coordinator ends a session whose heartbeat has a larger number. A counter must not wrap
  // around, because traffic accounting would then count the other direction again.
  const count = (name: string): number =>
    Math.min(Math.max(0, Number(statistics.get(name) ?? 0)), Number.MAX_SAFE_INTEGER)

  return {
    id,
    receivedBytes: count('tx_bytes'),
    sentBytes: count('rx_bytes'),
    receivedPackets: count('tx_packets'),
    sentPackets: count('rx_packets'),
    receivedDrops: count('tx_dropped'),
    sentDrops: count('rx_dropped'),
    receivedErrors: count('tx_errors'),
    sentErrors: count('rx_errors'),
  }
}
