/** TCPBalancer and HTTPCache in front of a web server, with curl. */
import { beforeAll, expect, it } from 'vitest'
import { addImage, HAPROXY, type ImageSpec } from '../../node/index.ts'
import { expectScrape } from './metrics.ts'
import { curl, eventually, list, NAMESPACE, once, type Tenant, testApp } from './tenant.ts'

const NGINX: ImageSpec = {
  name: 'docker.io/nginxinc/nginx-unprivileged:1.28-alpine',
  debian: ['nginx'],
  user: 101,
  script: `chown 101 var/lib/nginx var/log/nginx
    echo 'pid /tmp/nginx.pid; events {} http { include /etc/nginx/conf.d/*.conf; }' >etc/nginx/nginx.conf`,
  cmd: ['nginx', '-g', 'daemon off;'],
}

/** Starts the Service `web`, whose every response is unique and cacheable. */
const startOrigin = once(async ({ node }: Tenant) => {
  for (const image of [HAPROXY, NGINX]) await addImage(node, image)
  const metadata = { name: 'web', namespace: NAMESPACE, labels: { app: 'web' } }
  const config = `daemon off; pid /tmp/pid; events {}
    http { server { listen 8080; expires 1d; return 200 "page $request_id"; } }`

  const command = ['sh', '-c', 'echo "$0" >/tmp/config; exec nginx -c /tmp/config', config]
  const ports = [80, 443].map((port) => ({ name: `tcp-${port}`, port, targetPort: 8080 }))
  await node.apply(
    // HAProxy uses an address for only one endpoint.
    ...['web', 'web2', 'web3'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { ...metadata, name },
      spec: { ports, selector: metadata.labels },
    })),
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { containers: [{ name: 'web', image: NGINX.name, command }] },
    },
  )
  await node.kubectl('wait', '--for=condition=Ready', 'pod/web', '-n', NAMESPACE, '--timeout=10m')
})

async function fetchPage(tenant: Tenant, service: string, path = '/'): Promise<string> {
  return curl(tenant, `http://${await tenant.node.serviceAddress(NAMESPACE, service)}${path}`)
}

export function tcpBalancerTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'TCPBalancer', 'front')
  const get = () => fetchPage(tenant(), 'tcp-balancer-front-haproxy')
  const strangers = Array.from({ length: 99 }, (_, index) => `192.0.2.${index}`)
  beforeAll(() => startOrigin(tenant()))

  it('the load balancer keeps endpoints up that are given as short Service names', async () => {
    const endpoints = ['web', `web2.${NAMESPACE}`, `web3.${NAMESPACE}.svc`, 'absent', '::1']
    await app.apply({ replicas: 1, httpAndHttps: { endpoints } })

    const [pod] = await list(tenant(), 'pods', 'apps.cozystack.io/application.name=front')
    const metric = async (pattern: RegExp) =>
      Number(pattern.exec(await curl(tenant(), `http://${pod.status.podIP}:8404/metrics`))?.[1])

    // HAProxy gives up on a name that its own resolver has not found for 30 s.
    await eventually(
      async () => (await metric(/^haproxy_process_uptime_seconds (\d+)/m)) > 40,
    ).toEqual(true)
    await eventually(() =>
      metric(/^haproxy_backend_active_servers\{proxy="http"\} (\d+)/m),
    ).toEqual(3)
    expect(await get()).toMatch(/^page/)
    await expectScrape(tenant(), 'TCPBalancer', 'tcp-balancer-front')
  })

  it('the load balancer reports a crash loop of its new pod while the old pod still serves', async () => {
    // The schema checks only the form of a dotted netmask, so HAProxy is the first to reject it.
    const spec = { whitelistHTTP: true, whitelist: ['192.0.2.0/255.999.0.0'] }
    await app.apply(spec, /^CrashLoop: container haproxy .*192\.0\.2\.0/)
    expect(await get()).toMatch(/^page/)
  })

  it('enforces a whitelist of 100 entries', async () => {
    await app.apply({
      httpAndHttps: { endpoints: ['web'] },
      whitelistHTTP: true,
      whitelist: [...strangers, '2001:db8::/32'],
    })
    await eventually(() => get().catch(String)).toMatch(/Empty reply|reset by peer/)
    await app.apply({ whitelist: [...strangers, '10.0.0.0/8'] })
    await eventually(get).toMatch(/^page/)
  })

  it('the load balancer serves again after losing its pod, and leaves nothing behind when deleted', async () => {
    await app.killPods()
    await eventually(get).toMatch(/^page/)
    await app.remove()
  })
}

export function httpCacheTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'HTTPCache', 'pages')
  const get = (path?: string) => fetchPage(tenant(), 'http-cache-pages-haproxy', path)
  let cached: string
  beforeAll(() => startOrigin(tenant()))

  it('the HTTP cache serves repeated requests for a page from its cache', async () => {
    const one = { replicas: 1 }
    await app.apply({ size: '64Mi', endpoints: ['web:80'], haproxy: one, nginx: one })
    await eventually(async () => new Set([await get(), await get()]).size).toEqual(1)
    cached = await get()
    expect(await get('/other')).not.toBe(cached)
    await expectScrape(tenant(), 'HTTPCache', 'http-cache-pages')
  })

  it('the HTTP cache accepts an IPv6 endpoint, and keeps its cached pages when it loses a pod', async () => {
    await app.apply({ endpoints: ['web:80', '[::1]:81'] })
    await app.killPods('app.kubernetes.io/component=cache')
    await eventually(get).toEqual(cached)
  })

  it('deleting the app leaves nothing behind', () => app.remove())
}
