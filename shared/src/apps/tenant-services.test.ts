/** Bucket, SeaweedFS, Ingress and Monitoring against the behavior of their controllers. */
import { execFileSync } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { APP_NAME, type Instance, loadApp, type Rendered } from './index.ts'

type Fields = Instance['spec']

const namespace = 'tenant-shop'
const tenant = { ingress: namespace, monitoring: namespace, seaweedfs: namespace }

function renderer(name: string): (instance?: Partial<Instance>) => Rendered {
  const url = new URL(`../../../bundles/apps/${name}.yaml`, import.meta.url)
  const app = loadApp(readFileSync(url, 'utf8'), name)
  const defaults = { name, namespace, platform: { tenant }, passwords: {}, spec: {}, live: {} }
  return (instance) => app.render({ ...defaults, ...instance })
}

const text = ({ objects }: Rendered, id: string): string => JSON.stringify(objects.get(id))

describe('a Bucket app', () => {
  const renderBucket = renderer('bucket')
  const access = (user: string, accessGranted = true): object => ({
    metadata: { name: `bucket-a-${user}` },
    spec: { bucketAccessClassName: namespace },
    status: { accessGranted },
  })

  const render = (users: Fields, items: readonly object[], live: Fields = {}): Rendered =>
    renderBucket({ name: 'a', spec: { users }, live: { currentAccesses: { items }, ...live } })

  const BOTH = { ann: {}, bob: {} }

  it.each([
    ['adds the first user', BOTH, [], ['user-ann']],
    ['waits for its keys', BOTH, [access('ann', false)], ['user-ann']],
    ['adds the next user', BOTH, [access('ann')], ['user-ann', 'user-bob']],
    ["deletes a demoted user's access", { ann: { readonly: true } }, [access('ann')], []],
  ])('changes bucket access for one user at a time: %s', (_, users, accesses, expected) => {
    const ids = [...render(users, accesses).objects.keys()]
    expect(ids.filter((id) => id.startsWith('user-'))).toEqual(expected)
  })

  it("still lets the storage driver delete a user's Secret after that user is removed from the spec", () => {
    expect(text(render({}, [access('ann')]), 'keys')).toContain('bucket-a-ann')
  })

  it('adds the app label to user Secrets that lack it, so that they are deleted with the app', () => {
    const labeledSecrets = { items: [{ metadata: { name: 'bucket-a-ann' } }] }
    expect(render(BOTH, [access('ann'), access('bob')], { labeledSecrets }).patches).toMatchObject([
      { metadata: { name: 'bucket-a-bob', labels: { [APP_NAME]: 'a' } } },
    ])
  })

  it("adds COSI's finalizer to its claim only once the claim has a bucket to delete", () => {
    const finalizersOf = (status: object) => {
      const currentClaim = { spec: { bucketClassName: 'tenant-root' }, status }
      return render(BOTH, [], { currentClaim }).objects.get('claim')?.metadata.finalizers
    }

    expect(finalizersOf({ bucketReady: false })).toBeUndefined()
    expect(finalizersOf({ bucketName: 'b' })).toEqual([
      'cosi.objectstorage.k8s.io/bucketclaim-protection',
    ])
  })

  it('keeps using the SeaweedFS instance that already stores its objects', () => {
    const spec = { bucketClassName: 'lock.tenant-root' }
    const { objects } = render(BOTH, [], { currentClaim: { spec, status: { bucketName: 'b' } } })
    expect(objects.get('user-ann')?.spec).toMatchObject({ bucketAccessClassName: 'tenant-root' })
    expect(objects.get('keysGrant')?.subjects).toMatchObject([{ namespace: 'tenant-root' }])
  })
})

describe('a SeaweedFS app', () => {
  const render = renderer('seaweedfs')

  it('lists the buckets that depend on it, including a bucket without a BucketClaim', () => {
    const driverName = `${namespace}.seaweedfs.objectstorage.k8s.io`
    const items = [{ name: 'photos', namespace: 'tenant-shop-dev' }, {}].map((bucketClaim) => ({
      metadata: { name: 'static' },
      spec: { bucketClaim, driverName },
    }))

    const live = { allBuckets: { items } }

    expect(render({ live }).glance.neededBy).toBe('tenant-shop-dev/photos, tenant-shop/static')
    expect(render({ live, name: 'archive' }).glance.neededBy).toBe('')
  })

  const [KEPT, REMOVED] = ['1'.repeat(36), '2'.repeat(36)]

  it.each([
    [namespace, 'https://s3.example.org'],
    ['', 'http://seaweedfs-s3.tenant-shop.svc:8333'],
  ])('derives its endpoint from the ingress setting: "%s" gives %s', (ingress, endpoint) => {
    const platform = { tenant: { ...tenant, ingress, host: 'example.org' } }
    expect(text(render({ platform }), 'buckets')).toContain(endpoint)
  })

  it("runs no bucket driver if it is the tenant's second SeaweedFS app", () => {
    expect(render({ name: 'second' }).objects.has('buckets')).toBe(false)
  })

  it.each([
    ['only removed users', `echo ${KEPT}`, [`fs.rm /etc/iam/identities/ba-${REMOVED}.json`]],
    ['no user while the API server is down', 'false', null],
  ])('revokes the S3 identity of %s', (_, response, expected) => {
    const { containers } = JSON.parse(text(render(), 'buckets')).spec.template.spec
    const fakes = `
      cat() { :; }
      sleep() { [ -z "$slept" ] && slept=1; }
      curl() { ${response}; }
      timeout() {
        head -n 1
        printf '/etc/iam/identities/%s.json\\n' admin ba-${KEPT} ba-${REMOVED}
        echo total 3
      }\n`

    const output = execFileSync('sh', ['-c', fakes + containers.at(-1).command.at(-1)])
    expect(output.toString().match(/fs.rm.*/g)).toEqual(expected)
  })
})

describe('an Ingress app', () => {
  const render = renderer('ingress')

  it.each([
    [{}, true],
    [{ cloudflareProxy: true }, true],
    [{ proxyProtocol: true }, false],
  ])(
    "adds nginx's real-IP snippet for HTTPS clients unless the PROXY protocol is on (spec %j, added: %s)",
    (spec, expected) => {
      const rendered = render({ spec: { ...spec, controller: 'nginx' } })
      expect(text(rendered, 'config').includes('set_real_ip_from 127.0.0.1')).toBe(expected)
    },
  )

  const runs = (controller: string) => render({ spec: { controller } }).objects.get('controller')!

  it.each([
    ['a new app', 'traefik', {}, {}],
    ['an app with Traefik', 'traefik', {}, { running: runs('traefik') }],
    ['an app with nginx', 'nginx', {}, { running: runs('nginx') }],
    ['an app that switches', 'traefik', { controller: 'traefik' }, { running: runs('nginx') }],
  ])(
    'keeps its running controller unless the spec sets another, and defaults to Traefik: %s gets %s',
    (_, controller, spec, live) => {
      const { objects, warnings } = render({ live, spec })

      expect(objects.get('controller')).toEqual(runs(controller))
      expect(warnings.join().includes('set controller to traefik')).toBe(controller === 'nginx')
    },
  )

  it("keeps nginx's IP whitelist during a switch to Traefik, until the last nginx pod is gone", () => {
    const spec = { controller: 'traefik', whitelist: ['192.0.2.1'] }
    const pods = { items: [(runs('nginx').spec as Fields).template] }

    expect(text(render({ spec, live: { pods } }), 'config')).toContain('192.0.2.1')
    expect(render({ spec }).objects.has('config')).toBe(false)
  })

  it('warns about an external IP that it is not allowed to use', () => {
    const { warnings } = render({ spec: { externalIPs: ['192.0.2.1'] } })
    expect(warnings).toEqual([expect.stringContaining('192.0.2.1')])
  })
})

describe('a Monitoring app', () => {
  const render = renderer('monitoring')
  const operational = { status: { updateStatus: 'operational' } }
  const running = {
    ...Object.fromEntries([...render().objects.keys()].map((id) => [id, operational])),
    grafana: { status: { stageStatus: 'success' } },
    grafanaPods: { status: { availableReplicas: 2 } },
  }

  it.each(['agent', 'alertmanager', 'rules', 'logs-generic', 'grafanaPods'])(
    'is not ready until its component %s is ready',
    (id) => {
      expect(render({ live: running }).isReady).toBe(true)
      expect(render({ live: { ...running, [id]: {} } }).isReady).toBe(false)
    },
  )

  it('disables queries on the endpoint that receives the logs of child tenants', () => {
    expect(render().objects.get('logs-generic')?.spec).toMatchObject({
      vlinsert: { extraArgs: { 'select.disable': 'true' } },
    })
  })

  it('refuses to take over a metrics store that belongs to another Monitoring app', () => {
    const ownerReferences = [{ kind: 'Monitoring', name: 'first' }]
    const live = { 'current-metrics-longterm': { metadata: { ownerReferences } } }
    expect(() => render({ name: 'first', live })).not.toThrow()
    expect(() => render({ name: 'second', live })).toThrow('longterm belongs to Monitoring first')
  })

  it.each([
    ['', 'none'],
    ['info, warning,', 'none|info|warning'],
  ])('mutes alerts of the disabled severities "%s"', (disabledSeverity, pattern) => {
    const slack = { url: 'https://chat.example.org', disabledSeverity }
    const { data } = JSON.parse(
      text(render({ spec: { alerta: { alerts: { slack } } } }), 'alertConfig'),
    )

    const { route } = JSON.parse(atob(data['alertmanager.yaml']))
    expect(route.routes[0].matchers).toEqual([`severity!~"${pattern}"`])
  })
})
