/**
 * Servers with private addresses go from the previous release's Kubernetes to this one's,
 * under a database and a VM that write. Each test continues where the last one ended.
 */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { INTERMEDIATE_RELEASES, KUBERNETES, kubeadmImages } from '../../../cli/src/servers/index.ts'
import { POSTGRES } from '../../kubernetes/operators/apps/cloudnative-pg.ts'
import { lacksParts } from '../../kubernetes/operators/supplied-parts.ts'
import { build } from '../fresh-containers.ts'
import {
  buildDownloads,
  buildEarlierDownloads,
  KUBERNETES_PARTS,
  programOf,
} from '../platform-downloads.ts'
import {
  attempt,
  expectGuestWriting,
  keelson,
  kubectl,
  SLOWLY,
  save,
  site,
  startGuest,
  startServers,
  stdoutOf,
} from './platform-site.ts'

/** Three control planes take more than an hour on two cores. */
const SERVERS = ['a', 'b', 'c'].slice(0, Number(process.env.SERVERS ?? 1))
const DATABASE_SERVER = SERVERS.at(-1)!
const YES = '--yes --timeout 10m'
const DATABASE_PORT = 30_432
const START_DATABASE = `[ -e /data/db/PG_VERSION ] || { initdb -D /data/db -U ann; echo host all all all trust >>/data/db/pg_hba.conf; }
  exec postgres -D /data/db -h '*' -k /tmp`

const resources = new AsyncDisposableStack()
const acknowledged: number[] = []
const writing = new AbortController()
let writer: Promise<void>
let previous: string

const sources = (name: string) => `--from ${name} --checksums ${name}/SHA256SUMS --skip-bundle`
const saveAdminConfig = async (run = keelson) =>
  save('admin.conf', await run('platform kubeconfig show'))

async function previousKeelson(line: string): Promise<string> {
  return stdoutOf(await site.exec([join(previous, 'keelson'), ...line.split(' ')]))
}

/** Goes through kube-proxy and the pod network. */
function psql(sql: string) {
  const url = `postgres://ann@${site.server('a').address}:${DATABASE_PORT}/postgres?connect_timeout=5`
  return site.exec(['timeout', '30', 'psql', '-qAt', url, '-c', sql])
}

async function writeRows(): Promise<void> {
  for (let row = 0; !writing.signal.aborted; row++) {
    if ((await psql(`insert into orders values (${row})`)).code === 0) acknowledged.push(row)

    await delay(2_000)
  }
}

async function expectAllRows(): Promise<void> {
  await expect.poll(() => acknowledged.length, SLOWLY).toBeGreaterThan(acknowledged.length)

  const expected = [...acknowledged]
  const stored = stdoutOf(await psql('select * from orders')).split('\n')
  expect(stored.map(Number)).toEqual(expect.arrayContaining(expected))
}

async function startDatabase(): Promise<void> {
  const labels = { app: 'db' }
  const metadata = { name: 'db' }
  const container = {
    name: 'db',
    image: POSTGRES.name,
    command: ['sh', '-ec', START_DATABASE],
    volumeMounts: [{ name: 'data', mountPath: '/data' }],
  }

  const pod = {
    nodeSelector: { 'kubernetes.io/hostname': DATABASE_SERVER },
    securityContext: { fsGroup: 26, fsGroupChangePolicy: 'OnRootMismatch' },
    containers: [container],
  }

  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '200Mi' } } }
  const statefulSet = {
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: pod },
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claim }],
  }

  const ports = [{ port: 5432, nodePort: DATABASE_PORT }]
  const items = [
    { apiVersion: 'apps/v1', kind: 'StatefulSet', metadata, spec: statefulSet },
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata,
      spec: { type: 'NodePort', selector: labels, ports },
    },
  ]

  await save('db.json', JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))
  await kubectl('apply -f db.json')
  await expect
    .poll(async () => (await psql('create table if not exists orders (id int)')).code, SLOWLY)
    .toBe(0)
}

/** Asks each node's own API server, and each kubelet's entry. */
async function versions(): Promise<{ apiServers: string[]; kubelets: string[] }> {
  const apiServers: string[] = []
  for (const name of SERVERS) {
    const server = `--server https://${site.server(name).address}:6443`
    apiServers.push(JSON.parse(await kubectl(`${server} get --raw /version`)).gitVersion)
  }

  const kubelets = await kubectl(
    `get nodes -o 'jsonpath={.items[*].status.nodeInfo.kubeletVersion}'`,
  )

  return { apiServers, kubelets: kubelets.split(' ') }
}

async function expectVersion(version: string): Promise<void> {
  const all = SERVERS.map(() => version)
  await expect.poll(versions, SLOWLY).toEqual({ apiServers: all, kubelets: all })
}

describe.skipIf(lacksParts('platform-upgrade', ...KUBERNETES_PARTS))(
  `Kubernetes on ${SERVERS.join(', ')}`,
  { timeout: 2_400_000 },
  () => {
    beforeAll(async () => {
      previous = build('test/lab/image/previous-checkout')
      await startServers(resources, SERVERS, '10.20.0')
      await buildEarlierDownloads(join(site.directory, 'earlier'), previous)
      await buildDownloads(join(site.directory, 'downloads'))
    })

    afterAll(async () => {
      writing.abort()
      await writer
      await resources.disposeAsync()
    })

    it.each([...INTERMEDIATE_RELEASES, KUBERNETES])(
      'is checked for the images that kubeadm $version pulls',
      async (release) => {
        const args = ['config', 'images', 'list', '--kubernetes-version', release.version]
        const listed = execFileSync(await programOf(release, 'kubeadm'), args, { encoding: 'utf8' })
        const images = listed.split('\n').filter((line) => line && !line.includes('/etcd:'))
        expect(images).toEqual(kubeadmImages(release))
      },
    )

    it('is installed by the previous release, beside a VM', installPrevious)
    it('reaches the newest version in one command, which resumes after it is killed', upgrade)
    it('is installed anew from its backup, with the same rows', reinstall)
  },
)

async function installPrevious(): Promise<void> {
  const setUp = (name: string) =>
    `${site.server(name).url} --pool-directory /mnt/${name} --emulation ${YES}`

  await previousKeelson(`cluster init ${setUp('a')} --uplink none`)

  for (const name of SERVERS.slice(1)) {
    await previousKeelson(`cluster coordinator add ${site.server(name).url}`)
    await previousKeelson(`node add ${setUp(name)}`)
  }

  await startGuest(previousKeelson)
  await previousKeelson(`platform install ${sources('earlier')} --storage-class local ${YES}`)
  await saveAdminConfig(previousKeelson)
  await expectVersion('v1.34.3')

  await startDatabase()
  writer = writeRows()
  await expectAllRows()
}

async function upgrade(): Promise<void> {
  const command = `platform upgrade ${sources('downloads')} ${YES}`
  const started = () => site.server(DATABASE_SERVER).ok('pgrep -ox postgres')
  const database = await started()

  await keelson('cluster upgrade --timeout 10m')
  expect((await attempt(`platform install ${YES}`)).stderr).toContain('first run keelson platform')

  for (const { version } of [...INTERMEDIATE_RELEASES, KUBERNETES]) {
    const step = new RegExp(`${DATABASE_SERVER}: upgrading to ${version}`)
    const { code, stderr } = await attempt(command, step)
    expect(code, stderr).toBeNull()
  }

  // Only the new kubelet restarts pods.
  await expectAllRows()
  expect(await started()).toBe(database)

  await keelson(command)
  await expectVersion(KUBERNETES.version)
  await expectAllRows()
  await expectGuestWriting()

  await keelson('tenant create shop --memory 1GiB')
  await expect.poll(() => kubectl('-n tenant-shop get resourcequota'), SLOWLY).toContain('quota')
}

async function reinstall(): Promise<void> {
  const a = site.server('a')
  await a.ok('systemctl start keelson-kubernetes-backup')

  const backup = await a.ok('ls -t /var/backups/keelson-kubernetes/hour-* | head -n 1')
  await keelson(`platform remove ${YES}`)
  await keelson(
    `platform install ${sources('downloads')} --storage-class local --restore ${a.root}${backup} ${YES}`,
  )

  await saveAdminConfig()
  await expectVersion(KUBERNETES.version)
  await expectAllRows()
  await expectGuestWriting()
}
