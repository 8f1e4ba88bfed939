/**
 * Servers without their operators or supplied parts. They get the rendered settings and grants in
 * the way that the operator passes them on.
 */
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { Answer } from '../../api.ts'
import { APPS, objectsOf } from '../../orders.ts'
import { operatorProgram } from '../../programs.ts'
import { missingMetrics } from './metrics.ts'
import { runPod } from './run-pod.ts'
import type { Tenant } from './tenant.ts'

const ROLES = { admin: ['ann'], readonly: ['eve'] }

function specsOf(appKind: string, kind: string, spec: Record<string, unknown>): Answer['body'][] {
  const app = APPS.find((one) => one.kind === appKind)!
  return objectsOf(app, 'a', spec).flatMap((object) => (object.kind === kind ? [object.spec] : []))
}

export function serverTests(tenant: () => Tenant): void {
  it("MariaDB limits a grant to its database, and can revoke an admin's grant", async () => {
    const spec = { databases: { my_db: { roles: ROLES } } }
    const grants = specsOf('MariaDB', 'Grant', spec).map(
      ({ database, privileges, username }) =>
        `CREATE USER ${username}; GRANT ${privileges} ON \`${database}\`.* TO ${username};`,
    )

    const metadata = { name: 'ann', uid: '1', deletionTimestamp: 'now' }
    const live = { grants: { items: [{ metadata, spec: { privileges: ['ALL PRIVILEGES'] } }] } }
    const app = APPS.find(({ kind }) => kind === 'MariaDB')!
    const instance = { name: 'a', namespace: 'a', live, passwords: {}, spec: { version: 'v10.11' } }
    const { privileges } = app.render(instance).patches[0]!.spec as { privileges: string[] }
    const script = `echo "$1" >/etc/mysql/my.cnf; mkdir -p /run/mysqld
      mariadb-install-db --force --user=root --datadir=/tmp/data --skip-test-db
      mariadbd --user=root --datadir=/tmp/data --skip-networking &
      until mariadb -e 'CREATE DATABASE my_db; CREATE DATABASE my2db'; do kill -0 $!; sleep 2; done
      mariadb -e "$2"
      mariadb -u ann my_db -e 'CREATE TABLE t AS SELECT 41 AS n'
      mariadb -u eve my_db -e "SELECT concat('read ', n + 1) FROM t; DELETE FROM t" || true
      mariadb -u ann my2db -e 'SHOW TABLES' || true
      mariadb -e 'REVOKE ${privileges},GRANT OPTION ON \`my\\_db\`.* FROM ann'
      mariadb -u ann my_db -e 'SHOW TABLES' || true`

    const [{ myCnf }] = specsOf('MariaDB', 'MariaDB', spec)
    const debian = ['mariadb-server']
    const log = await runPod(tenant(), 'mariadb', { debian }, script, myCnf, grants.join(''))
    expect(log).toContain('read 42')
    expect(log).toContain("DELETE command denied to user 'eve'")
    expect(log).toContain("Access denied for user 'ann'@'%' to database 'my2db'")
    expect(log).toContain("Access denied for user 'ann'@'%' to database 'my_db'")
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

  it('MongoDB enforces the roles, and its exporter has the metrics of its dashboard', async () => {
    const [{ replsets, users }] = specsOf('MongoDB', 'PerconaServerMongoDB', {
      users: { ann: {}, eve: {} },
      databases: { shop: { roles: ROLES } },
    })

    const exporter = await operatorProgram('github.com/percona/mongodb_exporter@v0.47.2')
    const image = {
      conda: ['mongodb'],
      debian: ['python3-pymongo'],
      files: { '/exporter': exporter, '/client.py': join(import.meta.dirname, 'mongodb-roles.py') },
    }

    const script = `mkdir /tmp/data; echo testsecret >/tmp/key; chmod 400 /tmp/key
      mongod --dbpath /tmp/data --replSet rs0 --keyFile /tmp/key --fork --logpath /tmp/log
      /usr/bin/python3 /client.py "$1"; shift
      MONGODB_USER=monitor MONGODB_PASSWORD=secret /exporter "$@" &
      until wget -qO- http://127.0.0.1:9216/metrics; do kill -0 $!; sleep 1; done`

    const { args } = replsets[0].sidecars[0]
    const log = await runPod(tenant(), 'mongodb', image, script, JSON.stringify(users), ...args)
    expect(log.match(/(?<=^allowed: ).*/gm)).toEqual([
      'ann writes shop',
      'ann reads shop',
      'eve reads shop',
    ])
    expect(missingMetrics('MongoDB', log)).toEqual([])
  })

  it('RabbitMQ enforces the permissions, and exports the metrics of its dashboard', async () => {
    const permissions = specsOf('RabbitMQ', 'Permission', { vhosts: { shop: { roles: ROLES } } })
    const definitions = JSON.stringify({
      vhosts: [{ name: 'shop' }, { name: 'other' }],
      users: permissions.map(({ user }) => ({ name: user, password: 'secret', tags: [] })),
      permissions: permissions.map(({ permissions, user, vhost }) => ({
        configure: '',
        write: '',
        ...permissions,
        user,
        vhost,
      })),
    })

    const script = `cd /tmp; echo "$1" >definitions.json; echo '[rabbitmq_prometheus].' >plugins
      echo 'load_definitions = /tmp/definitions.json' >rabbitmq.conf
      HOME=/tmp RABBITMQ_CONFIG_FILE=/tmp/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=/tmp/plugins \\
        RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+Q 1024' rabbitmq-server &
      as() { echo "--url=amqp://$1:secret@127.0.0.1/$2"; }
      until nc 127.0.0.1 5672 </dev/null; do kill -0 $!; sleep 2; done
      amqp-declare-queue $(as ann shop) -d -q orders
      amqp-publish $(as ann shop) -r orders -b 'one apple'
      amqp-get $(as eve shop) -q orders
      amqp-publish $(as eve shop) -r orders -b pear || true
      amqp-declare-queue $(as ann other) -d -q orders || true
      for try in $(seq 30); do
        wget -qO metrics http://127.0.0.1:15692/metrics
        if grep -q ^rabbitmq_queue_messages_ready metrics; then break; fi
        sleep 1
      done
      cat metrics`

    const image = { conda: ['rabbitmq-server'], debian: ['amqp-tools', 'bash'] }
    const log = await runPod(tenant(), 'rabbitmq', image, script, definitions)
    expect(log).toContain('one apple')
    expect(log).toContain("in vhost 'shop' refused for user 'eve'")
    expect(log).toContain("vhost 'other' refused for user 'ann'")
    expect(missingMetrics('RabbitMQ', log)).toEqual([])
  })

  // Debian's version has neither table TTLs nor a Prometheus endpoint.
  it('ClickHouse accepts the configured users, and refuses writes from a read-only user', async () => {
    const users = { ann: { password: 'a' }, eve: { password: 'e', readonly: true } }
    const [{ configuration }] = specsOf('ClickHouse', 'ClickHouseInstallation', { users })
    const files = ['profiles', 'users'].flatMap((section) =>
      Object.entries(configuration[section]).map(([path, value]) =>
        `yandex/${section}/${path}`
          .split('/')
          .reduceRight((inner, tag) => `<${tag}>${inner}</${tag}>`, String(value)),
      ),
    )

    const script = `cd /etc/clickhouse-server; mkdir -p users.d; export TZ=UTC
      for xml; do echo "$xml" >users.d/$((n += 1)).xml; done
      for user in ann eve backup; do
        echo "<yandex><users><$user><quota>default</quota></$user></users></yandex>" >users.d/$user.xml
      done
      clickhouse-server --config-file=config.xml -- --listen_host=127.0.0.1 &
      sql() { curl -sS -u $1 -d "$2" http://127.0.0.1:8123; }
      until sql ann:a 'CREATE TABLE t ENGINE = Log AS SELECT 41 AS n'; do kill -0 $!; sleep 1; done
      sql eve:e "SELECT concat('read ', toString(n + 1)) FROM t"
      sql eve:e 'DROP TABLE t'
      sql ann:e 'SELECT 1'`

    const debian = ['clickhouse-server', 'curl', 'tzdata']
    const log = await runPod(tenant(), 'clickhouse', { debian }, script, ...files)
    expect(log).toContain('read 42')
    expect(log).toContain('readonly mode')
    expect(log).toContain('Wrong password for user ann')
  })

  // The package has no security plugin, so the exporter connects without TLS or a password.
  it("OpenSearch's exporter has the metrics of its dashboard", async () => {
    const script = `opensearch -Ediscovery.type=single-node &
      until wget -qO- http://127.0.0.1:9200/_cluster/health; do kill -0 $!; sleep 2; done
      prometheus-elasticsearch-exporter --es.uri=http://127.0.0.1:9200 --es.all --es.timeout=1m &
      until wget -qO- http://127.0.0.1:9114/metrics; do kill -0 $!; sleep 1; done`

    const image = {
      conda: ['opensearch'],
      debian: ['prometheus-elasticsearch-exporter', 'bash'],
      env: {
        JAVA_HOME: '/opt/conda/lib/jvm',
        OPENSEARCH_JAVA_OPTS: '-Xms256m -Xmx256m -XX:TieredStopAtLevel=1',
      },
      script: 'chown -R 1000 opt/conda; ln -s /bin/env usr/bin/env',
      user: 1000,
    }

    const log = await runPod(tenant(), 'opensearch', image, script)
    expect(missingMetrics('OpenSearch', log)).toEqual([])
  })
}
