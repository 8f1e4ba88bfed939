/** Redis with redis-operator and Sentinel, with redis-cli. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage, type TestNode } from '../../node/index.ts'
import { lacksCharts, lacksParts } from '../supplied-parts.ts'
import { installComponent, partImage } from './bundled-operator.ts'
import { expectScrape } from './metrics.ts'
import { CORE, eventually, list, NAMESPACE, readSecret, type Tenant, testApp } from './tenant.ts'

const OPERATOR = 'ghcr.io/freshworks-oss/redis-operator:v3.3.5'
const PRIMARY = 'redisfailovers-role=master'
const ADMISSION = '/apis/admissionregistration.k8s.io/v1'

/** Refuses new pods of this name until it is disposed of, as if their node were drained. */
async function blockPod({ node }: Tenant, name: string): Promise<AsyncDisposable> {
  const metadata = { name }
  const rule = { operations: ['CREATE'], apiGroups: [''], apiVersions: ['v1'], resources: ['pods'] }
  await node.ask('POST', `${ADMISSION}/validatingadmissionpolicies`, {
    metadata,
    spec: {
      matchConstraints: { resourceRules: [rule] },
      validations: [{ expression: `object.metadata.name != "${name}"` }],
    },
  })

  const bindings = `${ADMISSION}/validatingadmissionpolicybindings`
  await node.ask('POST', bindings, {
    metadata,
    spec: { policyName: name, validationActions: ['Deny'] },
  })

  const pod = { metadata, spec: { containers: [{ name, image: 'busybox' }] } }
  await eventually(
    async () => (await node.ask('POST', `${CORE}/pods?dryRun=All`, pod)).body.message,
  ).toMatch('ValidatingAdmissionPolicy')

  return {
    async [Symbol.asyncDispose]() {
      await node.ask('DELETE', `${bindings}/${name}`)
    },
  }
}

/** Installs the operator and the images that it uses. */
export async function installRedis(node: TestNode): Promise<void> {
  await addImage(node, partImage(OPERATOR, 'redis-operator'))
  await addImage(node, {
    name: 'docker.io/library/redis:8.4.8-alpine',
    suite: 'trixie',
    debian: ['redis-server'],
    workingDirectory: '/data',
  })
  await addImage(node, {
    name: 'quay.io/oliver006/redis_exporter:v1.43.0',
    debian: ['prometheus-redis-exporter'],
    entrypoint: ['prometheus-redis-exporter'],
  })
  await installComponent(node, 'redis-operator')
}

export function redisTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'Redis', 'cache')

  async function send(service: string, input: string, env = {}, port = 6379): Promise<string> {
    const { node } = tenant()
    const host = await node.serviceAddress(NAMESPACE, service)
    const command = ['30', 'redis-cli', '-h', host, '-p', String(port)]
    return (await node.run('timeout', command, { env, input })).trim()
  }

  async function redis(input: string, service = 'rfrm-redis-cache'): Promise<string> {
    const { password } = await readSecret(tenant(), 'redis-cache-auth')
    return send(service, input, { REDISCLI_AUTH: password })
  }

  describe.skipIf(lacksParts('Redis', 'redis-operator') || lacksCharts('Redis'))(
    'with its operator',
    () => {
      beforeAll(() => installRedis(tenant().node))

      it('serves clients with the password as soon as it is ready', async () => {
        await app.apply({ external: true, size: '128Mi' })
        expect(await redis('SET fruit apple')).toBe('OK')
        await eventually(() => redis('GET fruit', 'rfrs-redis-cache')).toEqual('apple')
        expect(await send('redis-cache-external-lb', 'GET fruit')).toMatch(/^NOAUTH/)
        await expect(app.apply({ authEnabled: false })).rejects.toThrow(/cannot change this/)
        await expectScrape(tenant(), 'Redis', 'redis-cache')
      })

      it("follows Sentinel's failover while the old primary cannot return", async () => {
        const replicas = () => send('rfs-redis-cache', 'INFO sentinel', {}, 26_379)
        await eventually(replicas).toMatch('slaves=1,sentinels=3')

        const [{ metadata }] = await list(tenant(), 'pods', PRIMARY)
        await using _ = await blockPod(tenant(), metadata.name)
        const path = `${CORE}/pods/${metadata.name}`
        await tenant().ask('DELETE', path)
        await eventually(async () => (await tenant().ask('GET', path)).status).toEqual(404)
        await eventually(() => redis('SET drink tea', 'redis-cache-external-lb')).toEqual('OK')
        expect(await redis('GET fruit')).toBe('apple')
      })

      it('keeps its keys when it gets more memory', async () => {
        await app.apply({ resourcesPreset: 't1.micro' })
        await eventually(() => redis('CONFIG GET maxmemory')).toMatch(String(192 * 2 ** 20))
        expect(await redis('MGET fruit drink')).toBe('apple\ntea')
      })

      it('deleting the app leaves nothing behind', () => app.remove())
    },
  )
}
