/** Bucket with COSI's controller and sidecar, SeaweedFS and its driver, with curl as the client. */
import { randomUUID } from 'node:crypto'
import { expect, it } from 'vitest'
import { addImage } from '../../node/index.ts'
import { installComponent, partImage } from '../apps/bundled-operator.ts'
import { issueCertificate } from '../apps/cloudnative-pg.ts'
import { s3 } from '../apps/seaweedfs.ts'
import { curl, eventually, NAMESPACE, readSecret, type Tenant, testApp } from '../apps/tenant.ts'
import { installDatabaseKind, startDatabase } from './stand-ins.ts'
import { updateTenant } from './tenants.ts'

const IMAGES = {
  'cosi-controller': 'ghcr.io/cozystack/cozystack/objectstorage-controller:v1.6.2',
  'cosi-sidecar': 'gcr.io/k8s-staging-sig-storage/objectstorage-sidecar:v0.2.2',
  'seaweedfs-cosi-driver': 'ghcr.io/seaweedfs/seaweedfs-cosi-driver:v0.3.1',
}

/** The files that these tests need in KEELSON_PARTS. */
export const BUCKET_PARTS: readonly string[] = Object.keys(IMAGES)
const DENIED = 'error: 403'

/** The spec of the BucketInfo in a user's Secret. */
interface Access {
  readonly bucketName: string
  readonly secretS3: Readonly<Record<'accessKeyID' | 'accessSecretKey' | 'endpoint', string>>
}

async function installCosi({ node }: Tenant): Promise<void> {
  for (const [part, name] of Object.entries(IMAGES)) await addImage(node, partImage(name, part))
  await addImage(node, {
    name: 'docker.io/chrislusf/seaweedfs:4.31',
    conda: ['seaweedfs=4.18'],
    debian: ['curl'],
  })
  await installComponent(node, 'objectstorage-controller')
  await installDatabaseKind(node)
}

export function bucketTests(tenant: () => Tenant): void {
  const store = testApp(tenant, 'SeaweedFS', 'seaweedfs')
  const photos = testApp(tenant, 'Bucket', 'photos')
  const letters = testApp(tenant, 'Bucket', 'letters')
  const content = randomUUID()

  async function accessOf(user: string, bucket = 'photos'): Promise<Access> {
    return JSON.parse((await readSecret(tenant(), `bucket-${bucket}-${user}`)).BucketInfo!).spec
  }

  /** The response to a request for the bucket's only object, or curl's error. */
  async function request(access: Access, ...args: readonly string[]): Promise<string> {
    const address = await tenant().node.serviceAddress(NAMESPACE, 'seaweedfs-s3')
    const { endpoint } = access.secretS3
    expect(endpoint).toBe(`http://seaweedfs-s3.${NAMESPACE}.svc:8333`)
    const url = `${endpoint}/${access.bucketName}/cat`
    return curl(tenant(), '--connect-to', `::${address}:`, ...args, url).catch(String)
  }

  function read(access: Access, ...args: readonly string[]): Promise<string> {
    const { accessKeyID, accessSecretKey } = access.secretS3
    const signing = ['--aws-sigv4', 'aws:amz:us-east-1:s3', `-u${accessKeyID}:${accessSecretKey}`]
    return request(access, ...signing, '-Hx-amz-content-sha256: UNSIGNED-PAYLOAD', ...args)
  }

  const write = (access: Access): Promise<string> =>
    read(access, '-XPUT', '-Hcontent-type: text/plain', '--data-raw', content)

  it('a bucket waits until its tenant has a SeaweedFS app', async () => {
    const { node } = tenant()
    await installCosi(tenant())

    const users = { ann: {}, bob: {}, eve: { readonly: true } }
    await photos.apply({ users }, /set seaweedfs: true/)
    await issueCertificate(node, NAMESPACE, 'seaweedfs-tls', ['seaweedfs', `*.${NAMESPACE}`])

    const one = { replicas: 1 }
    const spec = { replicationFactor: 1, db: one, volume: one, master: one, filer: one, s3: one }
    await store.apply(spec, /./)
    await updateTenant(node, NAMESPACE, { seaweedfs: true })
    await startDatabase(node, 'seaweedfs-db')
    await store.reaches(/^Ready/)
    await photos.reaches(/^Ready/)
  })

  it("enforces its users' permissions", async () => {
    await letters.apply({})
    const [ann, eve] = [await accessOf('ann'), await accessOf('eve')]
    await eventually(() => write(ann)).toEqual('')
    await eventually(() => read(eve)).toEqual(content)
    expect(await write(eve)).toContain(DENIED)
    expect(await request(ann)).toContain(DENIED)

    const stranger = await accessOf('admin', 'letters')
    await eventually(() => write(stranger)).toEqual('')
    expect(await read({ ...stranger, bucketName: ann.bucketName })).toContain(DENIED)
  })

  it('gives working keys to many users that are added at once', async () => {
    const names = Array.from({ length: 8 }, (_, index) => `user${index}`)

    await letters.apply({ users: Object.fromEntries(names.map((name) => [name, {}])) })

    for (const name of names) {
      const access = await accessOf(name, 'letters')
      await eventually(() => write(access)).toEqual('')
    }
  })

  it('restores the keys that SeaweedFS has lost, with the same permissions', async () => {
    const { node } = tenant()
    const [ann, bob, eve] = [await accessOf('ann'), await accessOf('bob'), await accessOf('eve')]
    const revoker = ['-n', NAMESPACE, 'deployment/seaweedfs-buckets', '-c', 'revoker']
    const accesses = ['bucketaccesses', '-n', NAMESPACE, 'bucket-photos-bob', 'bucket-photos-eve']
    const users = await node.kubectl('get', ...accesses, '-ojsonpath={..accountID}')
    const files = users.split(' ').map((user) => `/etc/iam/identities/${user}.json`)
    const restorations = async () =>
      (await node.kubectl('logs', ...revoker))
        .split('\n')
        .filter((line) => users.split(' ').some((user) => line === `restoring the key of ${user}`))

    const earlier = await restorations()

    // Keys get lost during a grant, so that is when the revoker looks for them.
    const remove = `echo fs.rm ${files.join(' ')} | weed shell -master="$MASTERS"`
    await node.kubectl('exec', ...revoker, '--', 'sh', '-c', remove)
    await letters.apply({ users: { latecomer: {} } })

    await eventually(async () => (await restorations()).length).toEqual(earlier.length + 2)
    await eventually(() => write(bob)).toEqual('')
    await eventually(() => read(eve)).toEqual(content)
    expect(await write(eve)).toContain(DENIED)
    expect(await write(ann)).toBe('')

    const { bucketName } = await accessOf('latecomer', 'letters')
    expect(await read({ ...bob, bucketName })).toContain(DENIED)
    expect(await node.kubectl('logs', ...revoker)).not.toContain(bob.secretS3.accessSecretKey)
  })

  it('revokes the keys of removed and demoted users, and no others', async () => {
    const [ann, bob, eve] = [await accessOf('ann'), await accessOf('bob'), await accessOf('eve')]
    expect(await write(bob)).toBe('')
    await photos.apply({ users: { bob: { readonly: true }, eve: null } })
    await eventually(() => read(eve)).toMatch(DENIED)
    await eventually(() => write(bob)).toMatch(DENIED)

    const demoted = await accessOf('bob')
    await eventually(() => read(demoted)).toEqual(content)
    expect(await write(demoted)).toContain(DENIED)
    expect(await write(ann)).toBe('')
  })

  it('keeps objects and keys when the servers lose their pods', async () => {
    await store.killPods('seaweedfs,seaweedfs!=buckets')
    await eventually(async () => read(await accessOf('ann'))).toEqual(content)
  })

  it('a bucket that reuses the name of a deleted bucket starts empty and with new keys', async () => {
    const before = await accessOf('ann')
    await photos.remove()

    const app = ['buckets.apps.cozystack.io/photos', '-n', NAMESPACE]
    await tenant().node.kubectl('wait', '--for=delete', '--timeout=10m', ...app)
    await photos.apply({ users: { ann: {} } })
    await eventually(async () => read(await accessOf('ann'))).toMatch('error: 404')
    await eventually(() => read(before)).toMatch(DENIED)
  })

  it('deleting the app leaves nothing behind', async () => {
    const { node } = tenant()
    expect(await s3(tenant(), 'seaweedfs', '/')).toContain('bucket-')
    await Promise.all([photos.remove(), letters.remove()])

    const query = ['get', 'secrets,buckets.objectstorage.k8s.io', '-n', NAMESPACE, '-oname']
    await eventually(() => node.kubectl(...query)).toEqual(expect.not.stringContaining('bucket-'))
    expect(await s3(tenant(), 'seaweedfs', '/')).not.toContain('bucket-')
    await updateTenant(node, NAMESPACE, { seaweedfs: false })
    await store.remove()
  })
}
