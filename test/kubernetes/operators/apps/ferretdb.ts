/** FerretDB on CloudNativePG with the DocumentDB extension, with PyMongo. */
import { beforeAll, describe, expect, it } from 'vitest'
import { addImage, programImage } from '../../node/index.ts'
import { lacksParts, suppliedPart } from '../supplied-parts.ts'
import { CNPG_PARTS, installCloudNativePg, POSTGRES } from './cloudnative-pg.ts'
import { expectMetrics } from './metrics.ts'
import { runPod } from './run-pod.ts'
import { eventually, readSecret, type Tenant, testApp } from './tenant.ts'

const EXTENSIONS = ['rum', 'postgis-3'].map((name) => `postgresql-15-${name}`)

export function ferretDbTests(tenant: () => Tenant): void {
  const app = testApp(tenant, 'FerretDB', 'docs')
  let passwords: Record<string, string>

  function call(user: string, method: string): Promise<string> {
    const uri = `mongodb://${user}:${passwords[user]}@ferretdb-docs/?authMechanism=SCRAM-SHA-256`
    const code = `import pymongo; print(pymongo.MongoClient("${uri}").shop.items.${method})`
    return runPod(tenant(), 'pymongo', { debian: ['python3-pymongo'] }, 'python3 -c "$1"', code)
  }

  const isSkipped = lacksParts('FerretDB', 'ferretdb', 'documentdb', ...CNPG_PARTS)

  describe.skipIf(isSkipped)('with PyMongo', () => {
    beforeAll(async () => {
      const { node } = tenant()
      await installCloudNativePg(node)
      await addImage(node, {
        ...programImage('ghcr.io/ferretdb/ferretdb:2.4.0', suppliedPart('ferretdb')),
        env: { FERRETDB_LISTEN_ADDR: ':27017' },
      })
      await addImage(node, {
        ...POSTGRES,
        name: 'ghcr.io/ferretdb/postgres-documentdb:17-0.105.0-ferretdb-2.4.0',
        debian: [...EXTENSIONS, 'libbson-1.0-0'],
        files: { '/usr': suppliedPart('documentdb/usr') },
        script: `${POSTGRES.script}
          sed -i s/:26:26:/:999:999:/ etc/passwd
          ln -s postgis-3.control usr/share/postgresql/15/extension/postgis.control`,
      })
    })

    it('stores a document as soon as it is ready', async () => {
      await app.apply({ replicas: 1, size: '1Gi', users: { ann: {}, bob: {} } })
      passwords = await readSecret(tenant(), 'ferretdb-docs-credentials')
      await call('bob', 'insert_one({"name": "apple"})')
      expect(await call('bob', 'create_index("name")')).toContain('name_1')
      await expectMetrics(tenant(), 'FerretDB', 'cnpg.io/cluster=ferretdb-docs-postgres', 'metrics')
    })

    it('locks a removed user out', async () => {
      await app.apply({ users: { bob: null } })
      await expect(call('bob', 'find_one()')).rejects.toThrow(/Authentication failed/)
    })

    it('keeps a stored document when the database pod is lost', async () => {
      await app.killPods('cnpg.io/instanceRole=primary')
      await eventually(() => call('ann', 'find_one()')).toMatch('apple')
    })

    it('deleting the app leaves nothing behind', () => app.remove())
  })
}
