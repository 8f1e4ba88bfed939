/** SeaweedFS in one pod, as an S3 server outside the tenant. */
import { addImage, REGISTRY } from '../../node/index.ts'
import { curl, eventually, type Tenant } from './tenant.ts'

/** The server's only key, in the fields of an app's `backup`. */
export const S3_KEYS = { s3AccessKey: 'test-key', s3SecretKey: 'test-secret' }

/** Starts the server at http://s3.default:8333, with a bucket. */
export async function startS3Server(tenant: Tenant, bucket: string): Promise<void> {
  const { node } = tenant
  const { s3AccessKey, s3SecretKey } = S3_KEYS
  const image = `${REGISTRY}/s3:1`
  await addImage(node, {
    name: image,
    conda: ['seaweedfs=4.18'],
    env: { AWS_ACCESS_KEY_ID: s3AccessKey, AWS_SECRET_ACCESS_KEY: s3SecretKey },
    cmd: ['weed', 'server', '-s3', '-dir=/tmp', '-volume.max=30', '-master.volumeSizeLimitMB=64'],
  })

  const metadata = { name: 's3', namespace: 'default', labels: { app: 's3' } }

  // SeaweedFS would take the Service's variable S3_PORT for a flag.
  const pod = { containers: [{ name: 's3', image }], enableServiceLinks: false }
  const service = { selector: metadata.labels, ports: [{ port: 8333 }] }
  await node.apply(
    { apiVersion: 'v1', kind: 'Pod', metadata, spec: pod },
    { apiVersion: 'v1', kind: 'Service', metadata, spec: service },
  )

  const url = `http://${await node.serviceAddress('default', 's3')}:8333/${bucket}`
  const signing = ['--aws-sigv4', 'aws:amz:us-east-1:s3', '--user', `${s3AccessKey}:${s3SecretKey}`]
  await eventually(() =>
    curl(tenant, ...signing, '--no-fail', '-w%{http_code}', '-XPUT', url),
  ).toMatch(/(200|409)$/)
}
