/** Whatever is not as requested becomes a finding, for every kind in the registry. */
import type { Finding, ObjectMeta } from '@keelson/shared/model'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type AnyResource, KINDS } from '../../coordinator/src/kinds/index.ts'
import { createTrialState, type Write } from '../../coordinator/src/state/index.ts'
import { findingsOf } from '../../coordinator/src/telemetry/findings/index.ts'
import { startCluster, type TestCluster } from './cluster.ts'
import { createEveryKind } from './every-kind.ts'

interface Stored {
  readonly meta: ObjectMeta
  readonly spec: object
  readonly status?: object
}

/** Changes to a record, or the node item that stays unconfirmed. */
interface Fault {
  readonly meta?: object
  readonly spec?: object
  readonly status?: object
  readonly item?: string
}

const HOUR_MS = 3_600_000
const PENDING: Fault = { status: { phase: 'Pending', conditions: [] } }

/** For the kinds that have no stored phase. */
const FAULTS: Readonly<Record<string, Fault>> = {
  Network: { item: 'network' },
  Router: { item: 'router' },
  FloatingIp: { spec: { virtualMachine: 'shop/web' } },
  LoadBalancer: { spec: { router: 'stranded', network: '' } },
  NotificationTarget: { status: { error: 'connection refused' } },
  Schedule: { status: { lastRun: { failures: [{ subject: 'vm/web', message: 'no space' }] } } },
  VirtualMachine: { ...PENDING, spec: { runPolicy: 'Always' } },
}

const RESOURCES = KINDS.flatMap(({ resource }) => resource ?? [])
const isChecked = ({ convergence }: AnyResource): boolean => !('unchecked' in convergence)

let cluster: TestCluster
beforeAll(async () => {
  cluster = await startCluster()
  await cluster.call('CreateTenant', { name: 'shop', spec: { quota: {} } })
  await createEveryKind(cluster)
  await cluster.call('UpdateFloatingIp', { name: 'shop/www', spec: { network: 'uplink' } })
})
afterAll(() => cluster[Symbol.asyncDispose]())

function findingsAnHourAfter(writes: readonly object[]): readonly Finding[] {
  const state = createTrialState(cluster.state)
  state.apply(writes as Write[], state.revision + 1)

  const now = cluster.clock.now() + HOUR_MS
  return findingsOf(state, { now, caExpiresAt: 2 ** 50, members: [], controllers: [] })
}

/** A router whose gateway has no node. */
function strandedRouter(): object {
  const { meta, spec, ...rest } = cluster.state.table('router').get('shop/edge')!
  const exit = { network: 'uplink', floatingAddresses: [] }
  const value = {
    ...rest,
    meta: { ...meta, name: 'stranded' },
    spec: { ...spec, networks: [], exit },
    ports: {},
  }

  return { kind: 'router', id: 'stranded', value }
}

it('reports no finding in a cluster that has a healthy resource of every kind', () => {
  expect(findingsAnHourAfter([])).toEqual([])
})

it.each([
  [['Pending', 'Pending', 'Pending'], 'BgpDown'],
  [['Ready', 'Ready', 'Pending'], 'BgpSessionDown'],
])('reports BGP speakers in the phases %j as %s', (phases, reason) => {
  const network = cluster.state.table('network').get('uplink')!
  const bgp = {
    asn: 64_512,
    peers: [{ address: '203.0.113.1', asn: 64_500 }],
    nodeSelector: '',
    bfd: false,
    multihop: false,
  }

  const speakers = phases.flatMap((phase, index) => {
    const assignment = { kind: 'bgp', name: 'uplink', node: `n${index}`, phase, message: '' }
    return [{ kind: 'hostItem', id: `n${index}/bgp/uplink`, value: assignment }]
  })

  const routed = {
    kind: 'network',
    id: 'uplink',
    value: { ...network, spec: { ...network.spec, routedRanges: ['198.51.100.0/24'], bgp } },
  }

  expect(findingsAnHourAfter([routed, ...speakers])).toMatchObject([
    { reason, subjects: ['network/uplink'] },
  ])
})

it('checks the readiness of every resource kind whose status has a phase, except tenants', () => {
  const withPhase = RESOURCES.filter(({ kind }) =>
    [...cluster.state.table(kind).values()].some(
      ({ status }: Stored) => status && 'phase' in status,
    ),
  )

  expect(withPhase.filter((one) => !isChecked(one)).map(({ noun }) => noun)).toEqual(['tenant'])
})

describe.each(RESOURCES.filter(isChecked))('$noun', ({ kind, message, noun }) => {
  function reasonsAfter({ item, meta, spec, status }: Fault): readonly string[] {
    const [id, record]: readonly [string, Stored] = [...cluster.state.table(kind).entries()][0]!
    const value = {
      ...record,
      meta: { ...record.meta, ...meta },
      spec: { ...record.spec, ...spec },
      status: { ...record.status, ...status },
    }

    const assignment = { kind: item, name: id, node: 'n0', phase: 'Pending', message: '' }
    const write = item
      ? { kind: 'hostItem', id: `n0/${item}/${id}`, value: assignment }
      : { kind, id, value }

    return findingsAnHourAfter([strandedRouter(), write])
      .filter(({ subjects }) => subjects.includes(`${noun}/${id}`))
      .map(({ reason }) => reason)
  }

  it('is reported when it does not become ready', () => {
    expect(reasonsAfter(FAULTS[message] ?? PENDING)).toContainEqual(
      expect.stringMatching(/NotReady$|Fail/),
    )
  })

  it('is reported when its deletion does not finish', () => {
    const meta = { deletionRequestedAt: cluster.clock.now() }
    expect(reasonsAfter({ meta })).toContain(`${message}NotDeleted`)
  })
})
