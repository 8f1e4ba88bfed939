import { AppPhase } from '@keelson/shared/api'
import { expect, it } from 'vitest'
import {
  type AppResource,
  appPhase,
  presentAppDetails,
  presentAppSummary,
  serviceEndpoints,
} from './present.ts'

const metadata = { name: 'db', namespace: 'tenant-shop', uid: 'u', generation: 2 }
const ready = (status: 'False' | 'True', reason: string, message = ''): AppResource => ({
  metadata,
  status: {
    conditions: [{ type: 'Ready', status, reason, message, lastTransitionTime: '2026-01-01' }],
  },
})

it.each([
  [ready('True', 'Ready'), AppPhase.APP_PHASE_READY],
  [ready('False', 'Waiting'), AppPhase.APP_PHASE_PROGRESSING],
  [ready('False', 'OperatorMissing'), AppPhase.APP_PHASE_BLOCKED],
  [ready('False', 'Refused'), AppPhase.APP_PHASE_BLOCKED],
  [{ metadata }, AppPhase.APP_PHASE_PROGRESSING],
  [{ metadata: { ...metadata, deletionTimestamp: '2026-01-01' } }, AppPhase.APP_PHASE_DELETING],
])(
  "derives an app's phase from the Ready condition and deletion timestamp of the object %j",
  (order, phase) => {
    expect(appPhase(order)).toBe(phase)
  },
)

it("lists a Service's internal and external endpoints without duplicates", () => {
  const service = {
    metadata: { name: 'db-rw', namespace: 'tenant-shop' },
    spec: { ports: [{ port: 5432 }], externalIPs: ['192.0.2.1'] },
    status: { loadBalancer: { ingress: [{ ip: '192.0.2.1' }, { ip: '2001:db8::1' }] } },
  }

  expect(serviceEndpoints(service)).toEqual([
    'db-rw.tenant-shop.svc:5432',
    '192.0.2.1:5432',
    '[2001:db8::1]:5432',
  ])
  expect(serviceEndpoints({ metadata })).toEqual([])
})

it("truncates condition messages in an app's summary, but not in its details", () => {
  const order = { ...ready('False', 'Refused', 'x'.repeat(2_000)), spec: { replicas: 2 } }
  const kind = { kind: 'Postgres', testStatus: 'Tested' } as never
  const [short, whole] = [presentAppSummary(kind, order), presentAppDetails(kind, order, [])]
  expect(short.status?.testStatus).toBe('Tested')
  expect([short.meta?.tenant, short.meta?.generation, short.spec]).toEqual(['shop', 2n, ''])
  expect(short.status?.conditions[0]?.message).toHaveLength(500)
  expect(whole.status?.conditions[0]?.message).toHaveLength(2_000)
  expect(whole.spec).toBe('')
})
