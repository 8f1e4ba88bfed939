/** The built-in apps against the behavior of their operators, and across an upgrade. */
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { APP_KIND, APP_NAME, type App, type Instance, loadApp, type Rendered } from './index.ts'

type Fields = Instance['spec']

function load(file: string): App {
  const url = new URL(`../../../bundles/apps/${file}.yaml`, import.meta.url)
  return loadApp(readFileSync(url, 'utf8'), file)
}

function renderer(file: string): (spec: Fields, live?: Fields) => Rendered {
  const app = load(file)
  const instance = { name: 'a', namespace: 'tenant-shop', passwords: { '-sum': 'salt' } }
  return (spec, live = {}) => app.render({ ...instance, spec, live })
}

const applied = ({ objects }: Rendered): Fields => Object.fromEntries(objects)
const text = ({ objects }: Rendered, id: string): string => JSON.stringify(objects.get(id))
const OPEN = expect.stringContaining('exposed without authentication')
const EXTERNAL = { external: true }
const ANONYMOUS = { external: true, allowAnonymous: true }
const ANN = { external: true, users: { ann: {} } }
const service = { spec: { type: 'LoadBalancer' } }

describe('a Kafka app', () => {
  const render = renderer('kafka')
  const open = { runningBeta: { spec: { kafka: { listeners: [{ name: 'external' }] } } } }
  const after = (rendered: Rendered): Fields => ({ runningBeta: applied(rendered).cluster })

  it.each([
    ['a new app', EXTERNAL, {}, true],
    ['an internal app that is exposed', EXTERNAL, after(render({})), true],
    ['allowAnonymous', ANONYMOUS, {}, false],
    ['allowAnonymous removed', EXTERNAL, after(render(ANONYMOUS)), true],
    ['an open app that gets users', ANN, after(render(EXTERNAL, open)), false],
    ['an open app that is closed', { ...ANN, allowAnonymous: false }, open, true],
  ])(
    'either requires SCRAM authentication or warns about anonymous access: %s',
    (_, spec, live, needsLogin) => {
      const rendered = render(spec, live)
      expect(text(rendered, 'cluster').includes('scram-sha-512')).toBe(needsLogin)
      if (!needsLogin) expect(rendered.warnings).toContainEqual(OPEN)
    },
  )

  const claim = (metadata: Fields): Fields => ({ zooKeeperClaim: { metadata } })

  it.each([
    ['a new app', {}, false],
    ['an app with KRaft', { ...after(render({})), ...claim({}) }, false],
    ['an app of an earlier release', open, true],
    ['that app after a change', after(render(ANN, open)), true],
    ['an app that has only its volumes left', claim({}), true],
    ['a new app with the name of a deleted one', claim({ deletionTimestamp: 'now' }), false],
  ])(
    'uses ZooKeeper only if it was created with ZooKeeper, and KRaft otherwise: %s',
    (_, live, usesZooKeeper) => {
      const rendered = render({}, live)

      expect(text(rendered, 'cluster').includes('"zookeeper"')).toBe(usesZooKeeper)
      expect(rendered.objects.has('pool-controllers')).toBe(!usesZooKeeper)
      expect(rendered.warnings.join().includes('a new Kafka app')).toBe(usesZooKeeper)
    },
  )

  it('ignores a change to the number of KRaft controllers, with a warning', () => {
    const controllersBeta = applied(render({}))['pool-controllers']
    const { objects, warnings } = render({ zookeeper: { replicas: 5 } }, { controllersBeta })

    expect(objects.get('pool-controllers')).toEqual(controllersBeta)
    expect(warnings).toEqual([expect.stringContaining('set zookeeper.replicas back to 3')])
  })

  it.each([
    [3, 3, true],
    [0, 3, false],
    [3, 2, false],
  ])(
    'is ready only if all pods are, even if Strimzi reports Ready (%d of 3 brokers, %d of 3 ZooKeepers)',
    (brokers, nodes, isReady) => {
      const live = {
        cluster: { status: { conditions: [{ type: 'Ready', status: 'True' }] } },
        ...open,
        'v1beta2/kafka-a-kafka': { status: { readyPods: brokers } },
        'v1beta2/kafka-a-zookeeper': { status: { readyPods: nodes } },
      }

      const progress = `${brokers} of 3 brokers and ${nodes} of 3 metadata nodes are ready`
      expect(render({}, live)).toMatchObject({ isReady, progress })
    },
  )

  it('renders no config field for a topic whose config is empty', () => {
    const topic = (config: Fields) => text(render({ topics: [{ name: 'a', config }] }), 'topic-a')
    expect(topic({ 'retention.ms': 1 })).toContain('"config":{"retention.ms":1}')
    expect(topic({})).not.toContain('config')
  })

  it("shows Strimzi's warning when Strimzi skips a scale-down", () => {
    const conditions = [{ type: 'Warning', reason: 'ScaleDownPreventionCheck', message: 'in use' }]
    expect(render({}, { cluster: { status: { conditions } } }).warnings).toEqual(['in use'])
  })
})

describe('a NATS app', () => {
  const render = renderer('nats')
  const internal = applied(render({}))
  const secured = applied(render(ANN, internal))
  const status = { currentRevision: '1', updateRevision: '2' }
  const rolling = { ...secured, servers: { ...(secured.servers as object), status } }
  const merging = (merge: object): Fields => ({ external: true, config: { merge } })

  it.each([
    ['no users', EXTERNAL, {}, false],
    ['users', ANN, {}, true],
    ['a token', merging({ authorization: { token: 'x' } }), {}, true],
    ['accounts', merging({ accounts: { B: { users: [{ user: 'x' }] } } }), {}, true],
    ['client certificates', merging({ tls: { verify: true } }), {}, true],
    ['only a login timeout', merging({ authorization: { timeout: 1 } }), {}, false],
    ['allowAnonymous', ANONYMOUS, {}, true],
    ['allowAnonymous removed', EXTERNAL, applied(render(ANONYMOUS)), false],
    ['its first user', ANN, internal, false],
    ['open pods left', ANN, rolling, false],
    ['no open pods left', ANN, secured, true],
  ])(
    'gets a LoadBalancer Service only if clients must authenticate or anonymous access is allowed: %s',
    (_, spec, live, isExposed) => {
      expect(text(render(spec, live), 'service').includes('LoadBalancer')).toBe(isExposed)
    },
  )

  it('stays exposed, with a warning, if it is already exposed without authentication', () => {
    const later = render(EXTERNAL, applied(render(EXTERNAL, { ...internal, service })))
    expect(applied(later)).toMatchObject({ service })
    expect(later.warnings).toContainEqual(OPEN)
  })
})

it('a MongoDB app shows the error that its operator reports', () => {
  const status = { state: 'error', message: 'Error: check safe defaults', ready: 3, size: 3 }
  expect(renderer('mongodb')({}, { cluster: { status } }).progress).toBe(
    '3 of 3 servers are ready; the operator reports: Error: check safe defaults',
  )
})

it.each([
  ['2.11.1', 'v1', /set version to v2$/],
  ['1.3.20', 'v3', /set version to v1$/],
  ['2.11.1', 'v3', /are ready$/],
])(
  'an OpenSearch app asks to revert only a version change that its operator cannot make (%s to %s)',
  (running, version, progress) => {
    const live = { cluster: { status: { version: running } } }
    expect(renderer('opensearch')({ version }, live).progress).toMatch(progress)
  },
)

describe('a MariaDB app', () => {
  const render = renderer('mariadb')

  it('replaces ALL PRIVILEGES with an explicit list in a Grant that is being deleted, and leaves other Grants alone', () => {
    const spec = { privileges: ['ALL PRIVILEGES'] }
    const items = [
      { metadata: { name: 'kept', uid: '1' }, spec },
      { metadata: { name: 'demoted', uid: '2', deletionTimestamp: 'now' }, spec },
    ]

    const privileges = expect.arrayContaining(['INSERT', 'SHOW CREATE ROUTINE'])
    expect(render({}, { grants: { items } }).patches).toMatchObject([
      { metadata: { name: 'demoted', uid: '2' }, spec: { privileges } },
    ])

    const older = render({ version: 'v10.11' }, { grants: { items } })
    expect(JSON.stringify(older.patches)).not.toContain('SHOW CREATE')
  })

  it('restores from a backup only once, and before it creates users or takes backups', () => {
    const store = { enabled: true, s3Bucket: 'https://s3.example.org/backups/a/b' }
    const spec = { backup: store, bootstrap: store, users: { ann: {} }, databases: { shop: {} } }
    const first = render(spec)
    expect([...first.objects.keys()]).toEqual(['credentials', 'cluster', 'copy', 's3'])
    expect(text(first, 'cluster')).toContain('"s3.example.org","bucket":"backups","prefix":"a/b"')

    const later = render(spec, { ...applied(first), restoreDone: {} })
    expect(text(later, 'cluster')).toBe(text(first, 'cluster'))
    expect(text(later, 'backup')).toContain(`"ephemeral-storage":"${30 * 2 ** 30}"`)
    expect(text(render(spec, { restoreDone: {} }), 'cluster')).not.toContain('restoreJob')
  })

  it.each(["it's", 'a\\b'])(
    'warns that the operator does not escape the password %s',
    (password) => {
      expect(render({ users: { ann: { password }, bob: {} } }).warnings).toEqual([
        expect.stringContaining('change users.ann.password'),
      ])
    },
  )

  it('expires binary logs by default if it is new, but an existing app only once binlogRetentionHours is set', () => {
    expect(text(render({}, applied(render({}))), 'cluster')).toContain('logs_seconds=259200')
    const existing = render({}, { cluster: {} })
    expect(text(existing, 'cluster')).toContain('max_allowed_packet=64M\\n"')
    expect(existing.warnings).toEqual([expect.stringContaining('set binlogRetentionHours')])

    const changed = render({ binlogRetentionHours: 1 }, applied(existing))
    expect(text(changed, 'cluster')).toContain('logs_seconds=3600')
  })

  it.each([
    [3, 'the number of servers is changing to 2'],
    [2, 'the servers are being updated'],
  ])(
    'is not ready and names the pending change, although the operator reports Running with %d servers',
    (replicas, progress) => {
      const conditions = [{ type: 'Ready', status: 'True', message: 'Running' }]
      const live = { cluster: { status: { conditions } }, servers: { spec: { replicas } } }
      expect(render({}, live)).toMatchObject({ isReady: false, progress })
    },
  )

  it('names the leftover PVC of a removed replica when that PVC blocks a scale-out', () => {
    const claim = { metadata: { ownerReferences: [{}] } }
    const live = { 'disk-1': claim, 'disk-2': claim, servers: { spec: { replicas: 2 } } }
    expect(render({}, live).objects.has('disk-2')).toBe(false)
    expect(render({ replicas: 3 }, live).progress).toBe('')

    const message = 'Scale out error: storage PVCs already exist'
    const cluster = { status: { conditions: [{ type: 'ScaledOut', message }] } }
    expect(render({ replicas: 3 }, { ...live, cluster }).progress).toMatch(
      /pvc storage-mariadb-a-2$/,
    )
  })
})

describe('a RabbitMQ app', () => {
  const render = renderer('rabbitmq')
  const withPassword = (password: string): Fields => ({ users: { ann: { password } } })
  const copy = (password: string): Fields => ({
    'copy-ann': { data: { username: btoa('ann'), password: btoa(password) } },
  })

  it("changes a password in the operator's Secret first, and only then updates the User object", () => {
    const first = render(withPassword('old'))
    const second = render(withPassword('new'), { ...applied(first), ...copy('old') })
    const retry = render(withPassword('new'), { ...applied(second), ...copy('old') })
    const name = 'rabbitmq-a-ann-user-credentials'
    for (const { patches } of [second, retry]) {
      expect(patches).toMatchObject([{ metadata: { name }, data: { password: btoa('new') } }])
    }

    expect(text(second, 'user-ann')).toBe(text(first, 'user-ann'))

    const third = render(withPassword('new'), { ...applied(second), ...copy('new') })
    expect(third.patches).toEqual([])
    expect(text(third, 'user-ann')).not.toBe(text(first, 'user-ann'))
  })

  it('keeps the old password, with a warning, if an earlier Keelson release failed to change it', () => {
    const live = { ...applied(render(withPassword('new'))), ...copy('old') }
    expect(render(withPassword('new'), live)).toMatchObject({
      patches: [],
      warnings: [expect.stringContaining('set users.ann.password')],
    })
  })

  it('exposes its metrics port only if the port was already exposed or allowAnonymous is set', () => {
    const closed = render(EXTERNAL, { ...applied(render(EXTERNAL)), service })
    expect(text(closed, 'cluster')).toContain('"targetPort":"closed"')
    const upgraded = render(EXTERNAL, { ...applied(render(EXTERNAL, { service })), service })
    for (const open of [upgraded, render(ANONYMOUS)]) {
      expect(text(open, 'cluster')).not.toContain('closed')
      expect(open.warnings).toEqual([OPEN])
    }
  })

  it('labels its pods, unless an earlier Keelson release created them and labelling would restart them', () => {
    const labels = { [APP_KIND]: 'RabbitMQ', [APP_NAME]: 'a' }
    const spec = { override: { statefulSet: { spec: { template: { metadata: { labels } } } } } }
    const before = applied(render({})).cluster
    expect(applied(render({}, { before })).cluster).toMatchObject({ spec })

    const upgraded = render({}, { before: { spec: {} } })
    expect(applied(upgraded).cluster).not.toMatchObject({ spec })
  })

  it.each([
    ['2', '4.2.9', 'RabbitMQ cannot be downgraded: set version to v4.2'],
    ['1', '4.1.8', ''],
  ])(
    'allows a downgrade only while the upgrade is unfinished (StatefulSet at revision %s of 2)',
    (currentRevision, image, progress) => {
      const spec = { template: { spec: { containers: [{ image: 'rabbitmq:4.2.4-management' }] } } }
      const servers = { spec, status: { currentRevision, updateRevision: '2' } }
      const rendered = render({ version: 'v4.1' }, { servers })
      expect(text(rendered, 'cluster')).toContain(image)
      expect(rendered.progress).toBe(progress)
    },
  )

  it('lowers the free-disk alarm threshold on a small volume, and warns about risky settings', () => {
    expect(text(render({ size: '1Gi' }), 'cluster')).toContain(`absolute = ${2 ** 28}`)
    expect(text(render({}), 'cluster')).not.toContain('disk_free_limit')
    expect(render({ replicas: 2, size: '3Gi' }).warnings.join()).toMatch(/replicas to 3.*to 4Gi/)
  })

  it('is not ready while the operator refuses a change', () => {
    const ready = { type: 'AllReplicasReady', status: 'True' }
    const refused = { type: 'ReconcileSuccess', status: 'False', message: 'cannot grow' }
    const given = (...conditions: object[]) => render({}, { cluster: { status: { conditions } } })
    expect(given(ready).isReady).toBe(true)
    expect(given(ready, refused)).toMatchObject({ isReady: false, progress: 'cannot grow' })
  })
})

it('a Redis app warns if its servers have no password', () => {
  const render = renderer('redis')
  const running = { items: [{ metadata: { name: 'rfr-0' }, spec: { containers: [{}] } }] }
  expect(render({ external: true, authEnabled: false }, { running }).warnings).toEqual([OPEN])
  expect(render({}, { running }).warnings).toEqual([expect.stringContaining('the pods rfr-0')])
})

it('a Redis app from a backup runs only the restored server until that is ready', () => {
  const instance = { name: 'a', namespace: 'tenant-shop', passwords: {}, spec: { replicas: 2 } }
  const replicas = (isFromBackup: boolean, live = {}) =>
    [
      ...load('redis')
        .render({ ...instance, isFromBackup, live })
        .objects.values(),
    ].find(({ kind }) => kind === 'RedisFailover')!.spec

  const servers = { spec: { replicas: 1 }, status: { readyReplicas: 1 } }
  expect(replicas(true)).toMatchObject({ redis: { replicas: 1 } })
  expect(replicas(true, { servers })).toMatchObject({ redis: { replicas: 2 } })
  expect(replicas(false)).toMatchObject({ redis: { replicas: 2 } })
})

describe('an Etcd app', () => {
  const render = renderer('etcd')
  const { spec } = render({}).objects.get('cluster')!
  const member = { metadata: { name: 'a-x' }, spec, status: { isVoter: true } }
  const live = (members: number, readyMembers = members): Fields => ({
    cluster: { status: { readyMembers } },
    members: { items: Array(members).fill(member) },
  })

  it.each([{ version: '3.6.12' }, { size: '8Gi' }, { resources: { cpu: 2 } }])(
    "is not ready, and shows its members' actual version and size, after the spec change %j",
    (change) => {
      expect(render({}, live(3)).isReady).toBe(true)
      expect(render(change, live(3))).toMatchObject({
        isReady: false,
        progress: expect.stringMatching(/delete etcdmember a-x$/),
        glance: { version: '3.6.14', storage: '3 × 4Gi' },
      })
    },
  )

  it('does not count a learner as ready', () => {
    const members = { items: [member, member, { ...member, status: {} }] }
    expect(render({}, { ...live(3), members })).toMatchObject({
      isReady: false,
      progress: '2 of 3 servers are ready',
    })
  })

  it.each([
    ['a', true],
    ['other', false],
  ])(
    'keeps an existing DataStore only if it owns it, when the tenant has no etcd setting (owner: %s)',
    (name, isKept) => {
      const dataStore = { metadata: { labels: { [APP_KIND]: 'Etcd', [APP_NAME]: name } } }
      expect(render({}, { dataStore }).objects.has('store')).toBe(isKept)
    },
  )

  it('never suggests deleting a member that quorum needs', () => {
    expect(render({ size: '8Gi' }, live(3, 2)).progress).not.toContain('delete')
    expect(render({ size: '8Gi', replicas: 1 }, live(1)).progress).toContain('set replicas to 3')
  })

  it('sets a longer progress deadline only until the etcd cluster has first formed', () => {
    expect(spec).toHaveProperty('progressDeadlineSeconds')
    const formed = render({}, { before: { status: { clusterID: '1' } } })
    expect(text(formed, 'cluster')).not.toContain('progressDeadlineSeconds')
  })
})

it('a ClickHouse app limits the size and number of its log files to fit the log volume', () => {
  const rendered = renderer('clickhouse')({ logStorageSize: '1G' })
  expect(text(rendered, 'installation')).toContain('"logger/size":"100000000","logger/count":"3"')
})

it('ClickHouse backups use the password from the spec if the spec lists a user named "backup"', () => {
  const backup = { enabled: true, s3Bucket: 'backups' }
  const rendered = renderer('clickhouse')({ backup, users: { backup: { password: 'own' } } })
  expect(text(rendered, 's3')).toContain(`"CLICKHOUSE_PASSWORD":"${btoa('own')}"`)
})

it('a ClickHouse app whose servers are all ready reports that it is still waiting for the operator to finish a change', () => {
  const spec = { replicas: 1, clickhouseKeeper: { enabled: false } }
  const live = { 'chi-clickhouse-a-clickhouse-0-0': { status: { readyReplicas: 1 } } }
  expect(renderer('clickhouse')(spec, live).progress).toBe(
    '1 of 1 servers are ready, but the operator has not finished the change',
  )
})

it('a ClickHouse app sets its Service type to ClusterIP explicitly, so that the Service keeps its address', () => {
  expect(applied(renderer('clickhouse')({})).installation).toMatchObject({
    spec: { templates: { serviceTemplates: [{ spec: { type: 'ClusterIP' } }] } },
  })
})

it('a ClickHouse app deletes the PVCs that its operator leaves behind', () => {
  expect(load('clickhouse').cleanup({ name: 'a', namespace: 'tenant-shop' })).toMatchObject([
    { kind: 'PersistentVolumeClaim', labels: { [APP_KIND]: 'ClickHouse', [APP_NAME]: 'a' } },
  ])
})

it('a ClickHouse app adopts the PVCs of both current and removed Keeper replicas', () => {
  const claims = [0, 4].map((index) => {
    const keeper = `chk-clickhouse-a-keeper-cluster1-0-${index}`
    return [`disk-${keeper}`, { metadata: { name: `default-${keeper}-0` } }]
  })

  const live = Object.fromEntries(claims)
  expect(applied(renderer('clickhouse')({}, live))).toMatchObject(live)
})

it('a Monitoring app sends alerts to every Alertmanager replica, and shows operator failures as warnings', () => {
  const agent = { status: { updateStatus: 'failed', reason: 'bad URL' } }
  const rendered = renderer('monitoring')({}, { agent })
  const notifiers = [0, 1].map((index) => ({
    url: `http://vmalertmanager-a-${index}.vmalertmanager-a.tenant-shop.svc:9093`,
  }))

  expect(rendered.objects.get('rules')).toMatchObject({ spec: { notifiers } })
  expect(rendered.warnings).toEqual(['the operator cannot apply agent: bad URL'])
})
