/** SeaweedFS with its metadata in PostgreSQL, with curl as the S3 client. */
import { randomBytes } from 'node:crypto'
import { expect, it } from 'vitest'
import { addImage, type TestNode } from '../../node/index.ts'
import { installCertificateKinds } from './cert-manager.ts'
import { installCloudNativePg, issueCertificate } from './cloudnative-pg.ts'
import { expectScrape } from './metrics.ts'
import {
  curl,
  eventually,
  list,
  NAMESPACE,
  once,
  readSecret,
  type Tenant,
  type TestApp,
  testApp,
} from './tenant.ts'

const prepare = once(async (node: TestNode) => {
  await addImage(node, { name: 'docker.io/chrislusf/seaweedfs:4.31', conda: ['seaweedfs=4.18'] })
  await installCloudNativePg(node)
  await installCertificateKinds(node)
})

/** Creates a SeaweedFS app with one server of each kind. */
export async function startSeaweedFs(tenant: Tenant, name: string): Promise<TestApp> {
  const { node } = tenant
  await prepare(node)

  const app = testApp(() => tenant, 'SeaweedFS', name)
  const one = { replicas: 1 }
  await issueCertificate(node, NAMESPACE, `${name}-tls`, [name, `*.${NAMESPACE}`])
  await app.apply({
    replicationFactor: 1,
    db: { ...one, size: '512Mi' },
    volume: one,
    master: one,
    filer: one,
    s3: one,
  })

  return app
}

/** Sends a request that is signed with the admin's key. */
export async function s3(
  tenant: Tenant,
  name: string,
  path: string,
  ...args: readonly string[]
): Promise<string> {
  const keys = await readSecret(tenant, `${name}-admin`)
  const address = await tenant.node.serviceAddress(NAMESPACE, `${name}-s3`)
  const user = `${keys.AWS_ACCESS_KEY_ID}:${keys.AWS_SECRET_ACCESS_KEY}`
  const signing = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', user]
  const headers = ['-H', 'x-amz-content-sha256: UNSIGNED-PAYLOAD', '-H', 'content-type: text/plain']
  return curl(tenant, ...signing, ...headers, ...args, `http://${address}:8333${path}`)
}

export function seaweedFsTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'SeaweedFS', 'store')
  const content = randomBytes(30_000).toString('hex')
  const readBack = () => s3(tenant(), 'store', '/photos/cat')

  it('stores objects in several buckets', async () => {
    await startSeaweedFs(tenant(), 'store')

    for (const bucket of ['photos', 'videos', 'letters']) {
      await s3(tenant(), 'store', `/${bucket}`, '-XPUT')
      await s3(tenant(), 'store', `/${bucket}/cat`, '-XPUT', '--data-raw', content)
    }

    expect(await readBack()).toBe(content)
    await expectScrape(tenant(), 'SeaweedFS', 'store')
  })

  it.each([
    ['s3', ':8333/photos/cat'],
    ['filer', ':8888/buckets/photos/cat'],
    ['volume', ':8080/1,01637037d6'],
  ])('refuses a read without a key at the %s server', async (server, path) => {
    const selector = `seaweedfs=${server},app.kubernetes.io/instance=store`
    const [pod] = await list(tenant(), 'pods', selector)
    await expect(curl(tenant(), `http://${pod.status.podIP}${path}`)).rejects.toThrow(
      /error: 40[13]/,
    )
  })

  it('keeps its objects when it grows and loses its servers', async () => {
    await app.apply({ volume: { replicas: 2 } })
    await app.killPods('seaweedfs')
    await eventually(readBack).toEqual(content)
  })

  it('deleting the app leaves nothing behind', () => app.remove())
}
