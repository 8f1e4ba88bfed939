import { expect, it } from 'vitest'
import type { KubeObject } from './flux.ts'
import { deriveComponentStatuses } from './status.ts'

const condition = (type: string, status: string, reason: string, message = reason): object => ({
  type,
  status,
  reason,
  message,
  observedGeneration: 2,
})

const READY = condition('Ready', 'True', 'InstallSucceeded')
const PROGRESSING = condition('Ready', 'Unknown', 'Progressing')
const NO_CHART = condition('Ready', 'False', 'SourceNotReady')
const BLOCKED = condition('Ready', 'False', 'DependencyNotReady')
const FAILED = condition('Released', 'False', 'UpgradeFailed', "db:\n- at '/size': got string\n")
const CRASHING = {
  state: { waiting: { reason: 'CrashLoopBackOff' } },
  lastState: { terminated: { exitCode: 2 } },
}

function release(name: string, conditions: readonly object[], ...after: string[]): KubeObject {
  return {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name, namespace: 'd', generation: 2, labels: { 'keelson.io/bundle': 'small' } },
    spec: {
      releaseName: name,
      chart: { spec: { sourceRef: { kind: 'HelmRepository', name } } },
      dependsOn: after.map((other) => ({ name: other, namespace: 'd' })),
    },
    status: { conditions },
  }
}

function pod(owner: string, container: object, status: object = {}): KubeObject {
  const containerStatuses = [{ name: 'main', image: 'db:1', ...container }]
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name: 'p', namespace: 'd', labels: { 'app.kubernetes.io/instance': owner } },
    status: { phase: 'Pending', containerStatuses, ...status },
  }
}

const rows = (...objects: KubeObject[]): string[] =>
  deriveComponentStatuses(objects).map((one) =>
    `${one.component} ${one.state} ${one.message}`.trim(),
  )

it('the bundle status puts a component with a failing Helm repository at the top, and shows the components that wait for it', () => {
  const source = {
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    kind: 'HelmRepository',
    metadata: { name: 'db', generation: 2 },
    status: { conditions: [condition('Ready', 'False', 'Failed', 'no such host')] },
  }

  const releases = [
    release('ok', [READY]),
    release('site', [BLOCKED], 'db', 'ok', 'gone'),
    release('db', [NO_CHART]),
    release('new', []),
  ]

  expect(rows(source, ...releases)).toEqual([
    'db failed no such host',
    'new starting Flux has not reconciled it yet',
    'site waiting for db, gone (not installed)',
    'ok ready',
  ])
})

it.each([NO_CHART, BLOCKED])(
  'a release that is not ready for the reason $reason is not shown as failed',
  (ready) => {
    expect(rows(release('db', [ready], 'ok'), release('ok', [READY]))[0]).toMatch(/^db starting/)
  },
)

it.each([PROGRESSING, condition('Ready', 'False', 'RollbackSucceeded')])(
  "a failed release shows Helm's full error even while its Ready condition has the reason $reason",
  (ready) => {
    expect(rows(release('db', [ready, FAILED]))).toEqual(["db failed db: - at '/size': got string"])
  },
)

it("a release's status ignores an error from an earlier generation of its spec", () => {
  const conditions = [PROGRESSING, { ...FAILED, observedGeneration: 1 }]
  expect(rows(release('db', conditions))).toEqual(['db starting Progressing'])
})

it.each([
  [{ waiting: { reason: 'ErrImagePull', message: 'denied' } }, 'cannot pull image db:1: denied'],
  [
    { waiting: { reason: 'CreateContainerConfigError', message: 'no secret' } },
    'container main cannot start: no secret',
  ],
  [{ terminated: { exitCode: 137, reason: 'OOMKilled' } }, 'container main runs out of memory'],
])(
  "a release's status names a failing pod without waiting for Helm to time out: %j",
  (state, cause) => {
    expect(rows(release('db', [PROGRESSING]), pod('', { state }))).toEqual([
      `db failed pod d/p: ${cause}`,
    ])
  },
)

it('a crashing pod marks an installed release as failed only if the pod belongs to it and has not terminated', () => {
  const db = release('db', [READY])
  expect(rows(db, release('site', [PROGRESSING]), pod('db', CRASHING))).toEqual([
    'db failed pod d/p: container main exits with code 2; see its log',
    'site starting Progressing',
  ])
  expect(rows(db, pod('', CRASHING), pod('db', CRASHING, { phase: 'Failed' }))).toEqual([
    'db ready',
  ])
})

it("a release's status shows an unschedulable pod, but does not count it as a failure", () => {
  const conditions = [condition('PodScheduled', 'False', 'Unschedulable', 'Insufficient cpu')]
  expect(rows(release('db', [PROGRESSING]), pod('db', {}, { conditions }))).toEqual([
    'db starting pod d/p fits no node: Insufficient cpu',
  ])
})
