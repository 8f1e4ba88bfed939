/**
 * Random requests from the administrator and two tenants. No accepted request may break a node's
 * desired state, touch another tenant or do what its dry run did not say.
 * STEPS sets the length of the run, SEED its first seed.
 */
import { deepStrictEqual, doesNotMatch } from 'node:assert'
import { KeelsonError } from '@keelson/shared/errors'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { KINDS, VALIDATED_KINDS, whyInvalid } from '../../coordinator/src/kinds/index.ts'
import { checkInvariants } from '../../coordinator/src/state/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createDraw, TENANTS } from './draw.ts'
import {
  danglingReferences,
  duplicateAddresses,
  duplicateDevices,
  foreignView,
  notCarriedOut,
} from './properties.ts'
import { observe, predict, unannounced } from './random-effects.ts'
import { RESOURCES, type Request, randomRequest } from './random-requests.ts'

const NODE_NAME = /(?<!")\bn\d\b/
/** An administrator may give a tenant VMs and volumes that are then reported as findings. */
const ALWAYS_VALID = VALIDATED_KINDS.filter(
  (kind) => kind !== 'volume' && kind !== 'virtualMachine',
)

const STEPS_PER_SEED = 1_000
const SEEDS = Array.from(
  { length: Math.ceil(Number(process.env.STEPS ?? 1_000) / STEPS_PER_SEED) },
  (_, index) => Number(process.env.SEED ?? 1) + index,
)

/** Makes a call and checks the properties; returns whether it was accepted. */
async function step(
  cluster: TestCluster,
  tenant: string,
  [method, fields]: Request,
): Promise<boolean> {
  const { state } = cluster
  const before = tenant && foreignView(state, tenant)
  const { revision } = state
  const observed = await observe(cluster)
  const predicted = await predict(cluster, tenant, [method, fields])

  let response: object
  try {
    response = await cluster.submit(method, fields, tenant)
  } catch (error) {
    if (!(error instanceof KeelsonError) || error.code === 'INTERNAL') throw error
    if (tenant) doesNotMatch([error.message, ...error.details].join(), NODE_NAME)

    deepStrictEqual(state.revision, revision)
    return false
  }

  if (before) deepStrictEqual(foreignView(state, tenant), before)

  await cluster.settle()

  const findings = await cluster.findings()
  const problems = [
    cluster.problems,
    findings.filter(({ reason }) => reason === 'SyncFailed'),
    ALWAYS_VALID.flatMap((kind) =>
      state
        .table(kind)
        .sortedIds()
        .flatMap((id) => whyInvalid(state, kind, id) ?? []),
    ),
    checkInvariants(state),
    duplicateAddresses(state),
    duplicateDevices(cluster),
    notCarriedOut(cluster),
    danglingReferences(state, findings),
    unannounced(cluster, [method, fields], { findings, observed, predicted, response }),
  ]

  deepStrictEqual(problems.flat(), [])
  return true
}

it('generates random requests for every resource kind that users can write', () => {
  const served = KINDS.flatMap(({ resource }) => resource?.message ?? [])
  expect([...Object.keys(RESOURCES), 'Operation'].sort()).toEqual(served.sort())
})

it.each(SEEDS)('carries out every accepted request and isolates tenants, seed %i', async (seed) => {
  await using cluster = await startCluster({ checked: false })
  for (const name of TENANTS) await cluster.call('CreateTenant', { name, spec: { quota: {} } })
  const rng = seededRng(seed)
  const draws = ['', ...TENANTS].map((tenant) => createDraw(rng, cluster.state, tenant))
  const accepted = new Set<string>()
  for (let index = 0; index < STEPS_PER_SEED; index++) {
    const draw = draws[index % draws.length]!
    const request = randomRequest(draw)
    try {
      if (await step(cluster, draw.tenant, request)) accepted.add(request[0])
    } catch (cause) {
      const call = JSON.stringify(request).slice(0, 600)
      throw new Error(`step ${index} as ${draw.tenant || 'administrator'}: ${call}`, { cause })
    }
  }

  // A generator whose requests are all refused would prove nothing.
  expect(accepted.size).toBeGreaterThan(20)
})
