/**
 * Limits the conntrack zones that OVN has given to ports and routers. It asks Open vSwitch
 * directly, because OVN has options for that only from release 24.09.
 */
import { dirname } from 'node:path'
import type { CommandRunner } from '@keelson/shared/exec'
import type { BatchDriver, DriverContext } from '../../reconcile/index.ts'
import { decodeStringMap, type OvsTables, openOvsDatabase } from '../ovsdb/index.ts'
import { type ConnectionLimits, enlargeTable, readConnectionLimits } from './table.ts'

export interface ConntrackDeps {
  readonly runner: CommandRunner
  readonly sysroot: string
  readonly memoryBytes: number
  /** The socket of Open vSwitch's database. */
  readonly switchSocket: string
  /** How `ovs-appctl` finds the switch: a name, or the path of a socket. */
  readonly switchTarget: string
}

const BRIDGE = 'br-keelson'
/** ovn-controller stores each zone's number under this prefix, and the name of its owner. */
const ZONE_KEY = 'ct-zone-'
const NAT_ZONE = /_[ds]nat$/
/** The limits are in no database, and go when the datapath is created again. */
const REFRESH_MS = 60_000
/** They have to fit in one netlink attribute. */
const ZONES_PER_CALL = 1_000
const TIMEOUT_MS = 60_000

/** A driver without items of its own. It follows the switch, and reports nothing. */
export function createConntrackDriver(
  { memoryBytes, runner, switchSocket, switchTarget, sysroot }: ConntrackDeps,
  { clock, log, rng, wake }: Pick<DriverContext, 'clock' | 'log' | 'rng' | 'wake'>,
): BatchDriver<'network'> {
  const nodeSwitch = openOvsDatabase({
    path: switchSocket,
    name: 'Open_vSwitch',
    columns: { Bridge: ['name', 'datapath_type', 'external_ids'] },
    clock,
    rng,
    onChange: () => wake(),
  })

  let applied = { at: 0, zones: new Set<string>() }
  let hasWarned = false

  /** In a container the table belongs to the host. The limits then follow the size that it has. */
  function warnOfSize(err: unknown): void {
    if (!hasWarned) log.warn({ err }, 'cannot enlarge the conntrack table')

    hasWarned = true
  }

  return {
    mode: 'Batch',
    name: 'conntrack',
    kinds: ['network'],
    capabilities: () => [],
    async apply(signal) {
      const bridge = findBridge(nodeSwitch.tables())
      if (!bridge || clock.now() - applied.at >= REFRESH_MS) {
        applied = { at: clock.now(), zones: new Set() }
      }

      if (!bridge) return

      await enlargeTable(sysroot, memoryBytes).catch(warnOfSize)

      const zones = zoneLimits(bridge.externalIds, await readConnectionLimits(sysroot))
      const missing = zones.filter((zone) => !applied.zones.has(zone))
      for (let first = 0; first < missing.length; first += ZONES_PER_CALL) {
        const some = missing.slice(first, first + ZONES_PER_CALL)
        await runner.run({
          file: 'ovs-appctl',
          args: ['--target', switchTarget, 'dpctl/ct-set-limits', bridge.datapath, ...some],
          env: { OVS_RUNDIR: dirname(switchSocket) },
          timeoutMs: TIMEOUT_MS,
          signal,
        })
      }

      applied.zones = new Set(zones)
    },
    close: () => nodeSwitch.stop(),
  }
}

function findBridge(tables: OvsTables | undefined) {
  const row = [...(tables?.get('Bridge')?.values() ?? [])].find(({ name }) => name === BRIDGE)
  if (!row) return undefined

  const type = row.datapath_type || 'system'
  return { datapath: `${type}@ovs-${type}`, externalIds: decodeStringMap(row.external_ids) }
}

/** No default limit: it would also apply to the zones of another OVN on the same switch. */
function zoneLimits(
  externalIds: ReadonlyMap<string, string>,
  { port, router }: ConnectionLimits,
): readonly string[] {
  return [...externalIds]
    .filter(([key]) => key.startsWith(ZONE_KEY))
    .map(([key, zone]) => `zone=${zone},limit=${NAT_ZONE.test(key) ? router : port}`)
}
