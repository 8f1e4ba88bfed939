/** Ingress with Traefik, or with ingress-nginx's controller on Debian's nginx, and curl. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { addImage, type ImageSpec } from '../../node/index.ts'
import { issueCertificate } from '../apps/cloudnative-pg.ts'
import { expectMetrics } from '../apps/metrics.ts'
import { CORE, curl, eventually, NAMESPACE, type Tenant, testApp } from '../apps/tenant.ts'
import { suppliedPart } from '../supplied-parts.ts'
import { startWebServer } from './stand-ins.ts'
import { APPS_VERSION, OTHER, updateTenant } from './tenants.ts'

/** The node's address, from which curl connects. */
const CLIENT = '10.244.0.1'
const SHOP = 'shop.example.org'
const TEAM = 'team.example.org'
const MODULES = ['ndk_http', 'ngx_http_lua', 'ngx_http_headers_more_filter']
  .map((name) => `load_module /usr/lib/nginx/modules/${name}_module.so;`)
  .join(' ')

/** Traefik from conda-forge. */
export const TRAEFIK: ImageSpec = {
  name: 'docker.io/library/traefik:v3.7.20',
  debian: ['libc6'],
  conda: ['traefik=3.7'],
}

const NGINX: ImageSpec = {
  name: 'registry.k8s.io/ingress-nginx/controller:v1.15.1',
  suite: 'trixie',
  debian: ['nginx', 'libnginx-mod-http-lua', 'libnginx-mod-http-headers-more-filter', 'lua-cjson'],
  files: {
    '/nginx-ingress-controller': suppliedPart('ingress-nginx/nginx-ingress-controller'),
    '/etc/nginx': suppliedPart('ingress-nginx/nginx'),
    '/usr/local/lib/lua/5.1/librestychash.so': suppliedPart('ingress-nginx/librestychash.so'),
  },
  // Debian has no Lua module for the stream block, which only serves TCP and UDP Services.
  // The controller still has to connect to that block's port.
  script: `sed -i -e '/^pid /i ${MODULES}' -e '/^stream {/,/^}/d' etc/nginx/template/nginx.tmpl
    sed -i '/^http {/a server { listen 127.0.0.1:10247; }' etc/nginx/template/nginx.tmpl
    sed -i '1i ${MODULES}' etc/nginx/nginx.conf
    mkdir -p etc/ingress-controller/{auth,geoip,ssl,telemetry} {tmp,var/lib,var/log}/nginx
    chown -R 101 etc/{ingress-controller,nginx} {tmp,var/lib,var/log}/nginx
    ln -s /dev/stdout var/log/nginx/access.log
    ln -s /dev/stderr var/log/nginx/error.log
    ln -s ../sbin/nginx usr/bin
    echo '#!/bin/sh' >wait-shutdown && chmod +x wait-shutdown
    for file in nginx-ingress-controller usr/sbin/nginx; do
      setcap cap_net_bind_service=+ep $file
    done`,
}

/** Publishes a page with the client's address through the tenant's IngressClass. */
async function publish({ node }: Tenant, namespace: string, host: string): Promise<void> {
  await startWebServer(node, namespace, 'web', 'printf %s "$HTTP_X_REAL_IP"')
  await issueCertificate(node, namespace, 'web-tls', [host])
  const backend = { service: { name: 'web', port: { number: 80 } } }
  const annotations = { 'nginx.ingress.kubernetes.io/ssl-redirect': 'false' }
  await node.apply({
    apiVersion: 'networking.k8s.io/v1',
    kind: 'Ingress',
    metadata: { name: 'web', namespace, annotations },
    spec: {
      ingressClassName: NAMESPACE,
      tls: [{ hosts: [host], secretName: 'web-tls' }],
      rules: [{ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }],
    },
  })
}

/** The page, or curl's error. */
async function get(tenant: Tenant, origin: string, ...args: readonly string[]): Promise<string> {
  const { node } = tenant
  const address = await node.serviceAddress(NAMESPACE, 'ingress-controller')
  const authority = join(node.directory, 'web.crt')
  const { data } = (await node.ask('GET', `${CORE}/secrets/web-tls`)).body
  await writeFile(authority, data['ca.crt'], 'base64')

  const options = ['--connect-to', `::${address}:`, '--cacert', authority, ...args]
  return curl(tenant, ...options, `${origin}/cgi-bin/run`).catch(String)
}

export function ingressTests(tenant: () => Tenant, controller: 'nginx' | 'traefik'): void {
  const app = testApp(tenant, 'Ingress', 'ingress')

  async function expectAnswer(answer: unknown, ...args: readonly string[]): Promise<void> {
    for (const scheme of ['http', 'https']) {
      await eventually(() => get(tenant(), `${scheme}://${SHOP}`, ...args)).toEqual(answer)
    }
  }

  it("serves the tenant's host names, and passes the client's address to the backends", async () => {
    const { node } = tenant()
    await addImage(node, controller === 'nginx' ? NGINX : TRAEFIK)
    await updateTenant(node, OTHER, {})
    await publish(tenant(), OTHER, 'other.example.org')
    await publish(tenant(), NAMESPACE, SHOP)
    await updateTenant(node, NAMESPACE, { ingress: true })
    await app.apply({ controller, replicas: 1 })
    await expectAnswer(CLIENT)
    await expectMetrics(tenant(), 'Ingress', 'cozystack.io/service=ingress', 'metrics', {
      controller,
    })
  })

  it("does not serve another tenant's host name", async () => {
    expect(await get(tenant(), 'http://other.example.org')).toContain('error: 404')
  })

  it('serves a child tenant that is created later', async () => {
    const { node } = tenant()
    const metadata = { name: 'team', namespace: NAMESPACE }
    await node.apply({ apiVersion: APPS_VERSION, kind: 'Tenant', metadata })

    await eventually(() => publish(tenant(), `${NAMESPACE}-team`, TEAM)).toEqual(undefined)

    await eventually(() => get(tenant(), `http://${TEAM}`)).toEqual(CLIENT)
  })

  it('admits only the clients on its whitelist', async () => {
    await expect(app.apply({ whitelist: ['10.244.0/24'] })).rejects.toThrow('spec.whitelist[0]')
    await app.apply({ whitelist: ['192.0.2.1/24', '2001:db8::1'] })
    await expectAnswer(expect.stringContaining('error: 403'))
    await app.apply({ whitelist: [CLIENT] })
    await expectAnswer(CLIENT)
  })

  it('accepts the PROXY protocol', async () => {
    await app.apply({ proxyProtocol: true })
    await expectAnswer(CLIENT, '--haproxy-protocol')
  })

  it('ignores address headers that do not come from Cloudflare', async () => {
    const headers = ['CF-Connecting-IP', 'X-Forwarded-For', 'X-Real-IP', 'X-TLS-Client']
    const forged = headers.map((header) => `-H${header}: 192.0.2.1`)

    await app.apply({ proxyProtocol: false, cloudflareProxy: true, whitelist: ['192.0.2.1'] })
    await expectAnswer(expect.stringContaining('error: 403'), ...forged)

    await app.apply({ whitelist: [] })
    await expectAnswer(CLIENT, ...forged)
  })

  it('serves again after losing its pod', async () => {
    await app.killPods()
    await expectAnswer(CLIENT)
  })

  it('deleting the app leaves nothing behind', async () => {
    await updateTenant(tenant().node, NAMESPACE, { ingress: false })
    await app.remove()
  })
}
