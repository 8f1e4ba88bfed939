/** Apps whose operators report no observedGeneration are not ready until a change is in effect. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { type Instance, loadApp, type Rendered } from './index.ts'

type Fields = Instance['spec']

const SPEC = { replicas: 1, resources: { cpu: '0.5', memory: '1024Mi' } }
const resources = { limits: { cpu: '500m', memory: '1Gi' } }
const conditions = [{ type: 'Ready', status: 'True' }]

function statefulSet(container: object, annotations: object = {}): object {
  const containers = [{ resources, ...container }]
  const template = { metadata: { annotations }, spec: { containers } }
  return { spec: { replicas: 1, template }, status: { readyReplicas: 1 } }
}

function cloudNativePg(): Fields {
  const cluster = { status: { conditions, readyInstances: 1, instanceNames: ['a-7'] } }
  const pod = {
    metadata: { annotations: { 'apps.keelson.io/quorum': '0-0' } },
    spec: { containers: [{ name: 'postgres', resources }] },
    status: { conditions },
  }

  const claim = { status: { capacity: { storage: '10Gi' } } }
  return {
    cluster,
    database: cluster,
    gateways: statefulSet({}),
    'pod-a-7': pod,
    'claim-a-7': claim,
  }
}

function mariaDb(): Fields {
  return { cluster: { status: { conditions } }, servers: statefulSet({ image: 'mariadb:11.8.10' }) }
}

function redis(): Fields {
  const servers = statefulSet({ image: 'redis:8.4.8', env: [{ name: 'REDIS_PASSWORD' }] })
  return { servers, sentinels: { status: { readyReplicas: 3 } } }
}

function openSearch({ objects }: Rendered): Fields {
  const { nodePools } = objects.get('cluster')!.spec as { nodePools: [{ annotations: object }] }
  const cluster = { status: { phase: 'RUNNING', availableNodes: 1 } }
  return { cluster, servers: statefulSet({}, nodePools[0].annotations) }
}

function clickHouse({ objects }: Rendered): Fields {
  const { taskID } = objects.get('installation')!.spec as { taskID: string }
  const keeper = statefulSet({ resources: { limits: { cpu: '500m', memory: '256Mi' } } })
  const keepers = [0, 1, 2].map((index) => [`chk-clickhouse-a-keeper-cluster1-0-${index}`, keeper])
  return {
    ...Object.fromEntries(keepers),
    installation: { status: { status: 'Completed', taskIDsCompleted: [taskID] } },
    keeper: { status: { status: 'Completed' } },
    'chi-clickhouse-a-clickhouse-0-0': statefulSet({}),
  }
}

const POSTGRES_CHANGES = [
  { quorum: { maxSyncReplicas: 1 } },
  { backup: { enabled: true } },
  { size: '11Gi' },
]

describe.each<[string, (rendered: Rendered) => Fields, Fields[]]>([
  ['postgres', cloudNativePg, POSTGRES_CHANGES],
  ['ferretdb', cloudNativePg, POSTGRES_CHANGES],
  ['mariadb', mariaDb, [{ version: 'v11.4' }]],
  ['mysql', mariaDb, [{ version: 'v11.4' }]],
  ['redis', redis, [{ authEnabled: false }]],
  ['opensearch', openSearch, [{ nodeRoles: { ml: true } }, { version: 'v3' }]],
  ['clickhouse', clickHouse, [{ users: { ann: {} } }, { logTTL: 1 }]],
])('the app %s', (file, liveOf, changes) => {
  const url = new URL(`../../../bundles/apps/${file}.yaml`, import.meta.url)
  const app = loadApp(readFileSync(url, 'utf8'), file)
  const instance = { name: 'a', namespace: 'tenant-shop', spec: SPEC, live: {}, passwords: {} }
  const first = app.render(instance)
  const running = { ...instance, live: liveOf(first), passwords: first.passwords }

  it('is ready when the operator has applied the spec', () => {
    expect(app.render(running).isReady).toBe(true)
  })

  it.each([
    { replicas: 2 },
    { resources: { cpu: '501m', memory: '1Gi' } },
    { resources: { cpu: '500m', memory: '2Gi' } },
    ...changes,
  ])('is not ready while the operator has not yet applied the spec change %j', (change) => {
    expect(app.render({ ...running, spec: { ...SPEC, ...change } }).isReady).toBe(false)
  })
})
