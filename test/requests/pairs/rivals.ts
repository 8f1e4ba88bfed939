/** Requests that compete for what running operations need, which shows a missing reservation. */
import { vm } from '../examples.ts'
import type { Request } from '../random-requests.ts'
import { type Occupant, occupantsOf } from './rules.ts'
import type { Run } from './run.ts'
import { quotaOf, usageOf } from './usage.ts'
import { TENANTS, VM_RULES, VOLUME_RULES } from './world.ts'

const SMALL_BYTES = 2 ** 20

/** Returns a function that asks for each place that was taken since its last call. */
export function createPlaceRival(run: Run): () => Promise<void> {
  const keyOf = ({ name, node, pool }: Occupant): string => `${name} ${node} ${pool}`
  const known = new Set(occupantsOf(run.cluster.state).map(keyOf))

  return async () => {
    for (const occupant of occupantsOf(run.cluster.state)) {
      if (known.has(keyOf(occupant))) continue

      known.add(keyOf(occupant))
      await contestPlace(run, occupant)
    }
  }
}

/** Asks for a place as the other tenant, and as another member of the occupant's group. */
export async function contestPlace(run: Run, occupant: Occupant): Promise<void> {
  const { kind, node, pool, rules, tenant: owner } = occupant

  const request = (tenant: string | undefined, groupRules: object): Request => {
    const name = run.newName()
    if (kind === 'VM') {
      const spec = { rules: { ...groupRules, nodes: [node] } }
      return ['CreateVirtualMachine', { ...vm(name, spec), tenant }]
    }

    const spec = { sizeBytes: SMALL_BYTES, pool, nodes: [node], rules: groupRules }
    return ['CreateVolume', { name, tenant, spec }]
  }

  await run.send(request(owner === 'bank' ? TENANTS[0] : 'bank', {}))
  if (rules?.groups.length) await run.send(request(owner, kind === 'VM' ? VM_RULES : VOLUME_RULES))
}

/** Asks for a little more than is left of each quota, and at times then takes all that is left. */
export async function contestQuota(run: Run, owner: string): Promise<void> {
  const { state } = run.cluster
  const tenant = owner.split('-')[0]!
  if (!state.table('tenant').has(tenant)) return

  const volume = (storageClass: string, sizeBytes: number): Request => [
    'CreateVolume',
    { name: run.newName(), tenant, spec: { storageClass, sizeBytes, replicas: 1 } },
  ]

  const vmWith = (cpuMillis: number): Request => {
    const compute = { vcpus: cpuMillis / 1_000, memoryBytes: 2 ** 26 }
    return ['CreateVirtualMachine', { ...vm(run.newName(), { compute }), tenant }]
  }

  const resources: readonly [key: string, unit: number, ask: (amount: number) => Request][] = [
    ['class gold', SMALL_BYTES, (bytes) => volume('gold', bytes)],
    ['storageBytes', SMALL_BYTES, (bytes) => volume('standard', bytes)],
    ['cpuMillis', 1_000, vmWith],
  ]

  for (const [key, unit, ask] of resources) {
    const used = usageOf(state, tenant).get(key) ?? 0
    const left = Math.max(0, quotaOf(state, tenant).get(key)! - used)
    await run.send(ask(left + unit))
    if (left > 0 && run.chance(0.3)) await run.send(ask(left))
  }
}
