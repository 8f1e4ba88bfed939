/** mariadb-operator in pods, with Debian 13's MariaDB 11.8 as the server image. */
import { addImage, type TestNode } from '../../node/index.ts'
import { schemalessDefinition } from '../../published-kinds.ts'
import { lacksCharts, lacksParts, suppliedPart } from '../supplied-parts.ts'
import { installComponent, partImage } from './bundled-operator.ts'
import { once } from './tenant.ts'

const OPERATOR = 'docker-registry3.mariadb.com/mariadb-operator/mariadb-operator:25.10.2'

/** Whether a test must be skipped for lack of the operator. */
export function lacksMariaDb(test: string): boolean {
  return lacksParts(test, 'mariadb-operator', 'mariadb-entrypoint.sh') || lacksCharts(test)
}

/** Installs the operator and the images that it uses. */
export const installMariaDb = once(async (node: TestNode) => {
  await addImage(node, partImage(OPERATOR, 'mariadb-operator', '/bin/mariadb-operator'))
  await addImage(node, {
    name: 'docker.io/library/mariadb:11.8.10',
    suite: 'trixie',
    debian: [
      'mariadb-server',
      'mariadb-backup',
      'bash',
      'coreutils',
      'findutils',
      'grep',
      'sed',
      'tzdata',
    ],
    files: { '/usr/local/bin/docker-entrypoint.sh': suppliedPart('mariadb-entrypoint.sh') },
    script: `echo mysql:x:999:999::/:/bin/sh >>etc/passwd
      install -d -m 1777 run/mysqld
      mkdir docker-entrypoint-initdb.d
      printf '%s\\n' '[client-server]' socket=/run/mysqld/mysqld.sock '[mariadb]' \\
        datadir=/var/lib/mysql skip-name-resolve \\
        '!includedir /etc/mysql/'{mariadb.,}conf.d/ >etc/mysql/my.cnf
      rm -rf etc/mysql/mariadb.conf.d/* usr/share/perl usr/lib/*/{perl,gconv}`,
    entrypoint: ['docker-entrypoint.sh'],
    cmd: ['mariadbd'],
  })
  await addImage(node, {
    name: 'docker.io/prom/mysqld-exporter:v0.15.1',
    suite: 'trixie',
    debian: ['prometheus-mysqld-exporter'],
    entrypoint: ['prometheus-mysqld-exporter'],
  })

  // Without this kind, the operator starts no exporter.
  await node.apply(schemalessDefinition('monitoring.coreos.com/v1', 'ServiceMonitor'))
  await installComponent(node, 'mariadb-operator')
})
