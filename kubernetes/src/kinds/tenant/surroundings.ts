/** Follows what tenants' network policies depend on outside the tenant. */
import { tenantEgressCodec } from '@keelson/shared/codec'
import type { Destination } from '@keelson/shared/ip'
import { sameData, type TenantEgress } from '@keelson/shared/model'
import { readApiEndpoints } from '../../api-server/index.ts'
import type { ControllerContext } from '../context.ts'
import { readSettings } from '../settings/index.ts'

/** The same for all tenants. */
export interface Surroundings {
  /** Includes the API server and the pods' subnet. Undefined if tenants may reach everything. */
  readonly egress: TenantEgress | undefined
  readonly apiServers: readonly Destination[]
  readonly isCilium: boolean
}

/** Keeps the last reading, so that policies can still change while the coordinators are down. */
export interface SurroundingsWatch {
  /** Waits for the first reading: a guess could open the LAN. */
  current(): Promise<Surroundings>
  /** Reads again, and returns the milliseconds until the next reading is due. */
  poll(onChange: () => void): Promise<number>
}

/** The key under which a controller polls. No object has it. */
export const SURROUNDINGS_KEY = 'surroundings'

const POLL_MS = 5_000

/** Reads nothing until it is called. */
export function watchSurroundings(world: ControllerContext): SurroundingsWatch {
  let known: Surroundings | undefined

  return {
    async current() {
      if (known) return known

      // A poll that has finished meanwhile has the newer reading.
      const first = await read(world)
      known ??= first
      return known
    },
    async poll(onChange) {
      const fresh = await read(world, known)
      const isChanged = known !== undefined && !sameData(known, fresh)
      known = fresh
      if (isChanged) onChange()
      return POLL_MS
    },
  }
}

async function read(
  { api, cluster }: ControllerContext,
  before?: Surroundings,
): Promise<Surroundings> {
  const { tenantEgress } = await cluster.api.settings.getSettings({})
  const { podSubnet } = await readSettings(api)
  const apiServers = await apiServersOf(api, before?.apiServers ?? [])
  const kinds = await api.kindsIn('cilium.io/v2')

  const rules = tenantEgress && tenantEgressCodec.read(tenantEgress, 'tenantEgress')
  const inside = [...apiServers, ...(podSubnet ? [{ cidr: podSubnet, port: 0 }] : [])]
  return {
    egress: rules && { blocked: rules.blocked, allowed: [...rules.allowed, ...inside] },
    apiServers,
    isCilium: kinds.some(({ kind }) => kind === 'CiliumClusterwideNetworkPolicy'),
  }
}

/**
 * An API server leaves the list while it restarts. It stays allowed, so that a restart neither
 * rewrites every tenant's policies nor has pods wait for them.
 */
async function apiServersOf(
  api: ControllerContext['api'],
  before: readonly Destination[],
): Promise<readonly Destination[]> {
  const { addresses, port } = await readApiEndpoints(api)
  if (port === undefined) return before

  const listed = addresses.map((address) => `${address}/${address.includes(':') ? 128 : 32}`)
  const cidrs = new Set([...before.map(({ cidr }) => cidr), ...listed])
  return [...cidrs].sort().map((cidr) => ({ cidr, port }))
}
