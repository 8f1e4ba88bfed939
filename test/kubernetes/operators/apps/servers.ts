/**
 * Apps whose operators do not run here. Their servers get the rendered settings and grants in the
 * way that the operator passes them on.
 */
import { expect, it } from 'vitest'
import type { Answer } from '../../api.ts'
import { addImage, type ImageSpec } from '../../node/index.ts'
import { APPS, objectsOf } from '../../orders.ts'
import { missingMetrics } from './metrics.ts'
import { CORE, eventually, type Tenant } from './tenant.ts'

function specsOf(appKind: string, kind: string, spec: Record<string, unknown>): Answer['body'][] {
  const app = APPS.find((one) => one.kind === appKind)!
  return objectsOf(app, 'a', spec).flatMap((object) => (object.kind === kind ? [object.spec] : []))
}

/** Runs a shell script in a pod, and returns its output. */
async function runPod(
  { node }: Tenant,
  name: string,
  packages: Omit<ImageSpec, 'name'>,
  script: string,
  ...args: readonly string[]
): Promise<string> {
  const image = `registry.example/${name}:1`
  await addImage(node, { ...packages, name: image })
  const command = ['sh', '-ec', script, name, ...args]
  const resources = { limits: { cpu: '1', memory: '1Gi', 'ephemeral-storage': '2Gi' } }
  const spec = { restartPolicy: 'Never', containers: [{ name, image, command, resources }] }
  await node.ask('POST', `${CORE}/pods`, { metadata: { name }, spec })
  const path = `${CORE}/pods/${name}`
  const phase = async () => (await node.ask('GET', path)).body.status.phase
  await eventually(phase).toMatch(/Succeeded|Failed/)
  const [result, { body: log }] = [await phase(), await node.ask('GET', `${path}/log`)]
  await node.ask('DELETE', path)
  expect(result, log).toBe('Succeeded')
  return log
}

/** Declares the tests. */
export function serverTests(tenant: () => Tenant): void {
  it('MariaDB limits a grant to its database', async () => {
    const spec = { databases: { my_db: { roles: { admin: ['ann'], readonly: ['eve'] } } } }
    const grants = specsOf('MariaDB', 'Grant', spec).map(
      ({ database, privileges, username }) =>
        `CREATE USER ${username}; GRANT ${privileges} ON \`${database}\`.* TO ${username};`,
    )
    const script = `echo "$1" >/etc/mysql/my.cnf; mkdir -p /run/mysqld
      mariadb-install-db --force --user=root --datadir=/tmp/data --skip-test-db
      mariadbd --user=root --datadir=/tmp/data --skip-networking &
      until mariadb -e 'CREATE DATABASE my_db; CREATE DATABASE my2db'; do kill -0 $!; sleep 2; done
      mariadb -e "$2"
      mariadb -u ann my_db -e 'CREATE TABLE t AS SELECT 41 AS n'
      mariadb -u eve my_db -e "SELECT concat('read ', n + 1) FROM t; DELETE FROM t" || true
      mariadb -u ann my2db -e 'SHOW TABLES' || true`
    const [{ myCnf }] = specsOf('MariaDB', 'MariaDB', spec)
    const debian = ['mariadb-server']
    const log = await runPod(tenant(), 'mariadb', { debian }, script, myCnf, grants.join(''))
    expect(log).toContain('read 42')
    expect(log).toContain("DELETE command denied to user 'eve'")
    expect(log).toContain("Access denied for user 'ann'@'%' to database 'my2db'")
  })

  it('Redis accepts its settings at run time', async () => {
    const [{ redis }] = specsOf('Redis', 'RedisFailover', { size: '' })
    const script = `redis-server --bind 127.0.0.1 >/dev/null &
      until redis-cli ping >/dev/null 2>&1; do kill -0 $!; sleep 1; done
      for line; do echo "CONFIG SET $line" | redis-cli; done`
    const debian = ['redis-server']
    const log = await runPod(tenant(), 'redis', { debian }, script, ...redis.customConfig)
    expect(log).toBe('OK\nOK\nOK\n')
  })

  it('Etcd starts with its options, and exports the metrics of its dashboard', async () => {
    const [{ options }] = specsOf('Etcd', 'EtcdCluster', {})
    const flags = Object.entries(options).map(
      ([key, value]) => `--${key.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}=${value}`,
    )
    const script = `etcd --data-dir=/tmp/data "$@" 2>/dev/null &
      until wget -qO- http://127.0.0.1:2379/metrics; do kill -0 $!; sleep 1; done`
    const log = await runPod(tenant(), 'etcd', { debian: ['etcd-server'] }, script, ...flags)
    expect(missingMetrics('Etcd', log)).toEqual([])
  })
}
