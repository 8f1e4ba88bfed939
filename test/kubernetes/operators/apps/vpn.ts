/** The VPN with Outline's server, with shadowsocks-libev and the users' access links. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage } from '../../node/index.ts'
import { lacksParts } from '../supplied-parts.ts'
import { partImage } from './bundled-operator.ts'
import { expectScrape } from './metrics.ts'
import { runPod } from './run-pod.ts'
import { readSecret, type Tenant, testApp } from './tenant.ts'

const PROGRAM = '/opt/outline-server/bin/outline-ss-server'
/** The server refuses private addresses, so the test's web server also gets this one. */
const SITE = '203.0.113.80'

async function startSite({ node }: Tenant): Promise<void> {
  const metadata = { name: 'site', namespace: 'default', labels: { app: 'site' } }
  const command = ['sh', '-c', 'cd /tmp; echo welcome >index.html; exec httpd -f']
  const pod = { containers: [{ name: 'site', image: 'busybox', command }] }
  const service = { selector: metadata.labels, externalIPs: [SITE], ports: [{ port: 80 }] }
  await node.apply(
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
  )
  await node.kubectl('wait', '--for=condition=Ready', 'pod/site', '--timeout=10m')
}

export function vpnTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'VPN', 'office')
  const links = () => readSecret(tenant(), 'vpn-office-urls')

  function browse(link: string, site = SITE): Promise<string> {
    const { hostname, port, username } = new URL(link)
    const key = Buffer.from(decodeURIComponent(username), 'base64url').toString()
    const script = `ss-tunnel -s ${hostname} -p ${port} -m "\${1%%:*}" -k "\${1#*:}" \\
        -l 8080 -L ${site}:80 >/dev/null &
      until netstat -ltn | grep -q :8080; do kill -0 $!; sleep 1; done
      timeout 30 wget -qO- http://127.0.0.1:8080 || echo refused`

    return runPod(tenant(), 'shadowsocks', { debian: ['shadowsocks-libev'] }, script, key)
  }

  describe.skipIf(lacksParts('VPN', 'outline-ss-server'))('with a Shadowsocks client', () => {
    beforeAll(async () => {
      const image = partImage('quay.io/outline/shadowbox:stable', 'outline-ss-server', PROGRAM)
      await addImage(tenant().node, image)
      await startSite(tenant())
    })

    it('carries traffic to a public address, but not into the cluster', async () => {
      await app.apply({ replicas: 1, users: { ann: {}, bob: {} } }, /has no address: set spec.host/)
      await app.apply({ host: 'vpn-office-vpn' })

      const { bob } = await links()
      expect(await browse(bob!)).toContain('welcome')

      const inside = await tenant().node.serviceAddress('default', 'site')
      expect(await browse(bob!, inside)).toContain('refused')
      await expectScrape(tenant(), 'VPN', 'vpn-office')
    })

    it('locks a removed user out, and keeps a new password when it loses its pod', async () => {
      const { bob } = await links()
      await app.apply({ users: { ann: { password: `it's: "new"???>>>` }, bob: null } })
      expect(await browse(bob!)).toContain('refused')
      await app.killPods()
      expect(await browse((await links()).ann!)).toContain('welcome')
    })

    it('deleting the app leaves nothing behind', () => app.remove())
  })
}
