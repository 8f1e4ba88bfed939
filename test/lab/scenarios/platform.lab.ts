/**
 * The life of `platform install` with real kubeadm, containerd, etcd, kube-router, Flux, MetalLB
 * and CloudNativePG: on one server, then on three. Each test continues where the last one ended.
 */
import { readFileSync } from 'node:fs'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { parse, stringify } from 'yaml'
import { KUBERNETES } from '../../../cli/src/servers/index.ts'
import { quantityOrZero } from '../../../kubernetes/src/api-server/index.ts'
import { lacksCharts, lacksParts } from '../../kubernetes/operators/supplied-parts.ts'
import { DETACH } from '../fresh-containers.ts'
import { PLATFORM_PARTS } from '../platform-downloads.ts'
import { networkTests } from './platform-network.ts'
import {
  attempt,
  connectNat,
  credentials,
  expectGuestWriting,
  keelson,
  kubectl,
  SLOWLY,
  save,
  site,
  startGuest,
  startSite,
} from './platform-site.ts'

const TUTORIAL = readFileSync(
  new URL('../../../docs/tutorial/first-app.md', import.meta.url),
  'utf8',
)

const YES = '--yes --timeout 4m'
const INSTALL = `${tutorialCommand('platform install')} -f lab.yaml ${YES}`
const SETUP = `--emulation ${YES}`
/** Debian's PostgreSQL on one small server. */
const LAB_SPEC = { version: 'v15', replicas: 1, size: '400Mi', external: false, vmAccess: true }

const resources = new AsyncDisposableStack()
const status = () => keelson('cluster status')
const addNode = (name: string) =>
  keelson(`node add ${site.server(name).url} --pool-directory /mnt/${name} ${SETUP}`)

const saveAdminConfig = async () => save('admin.conf', await keelson('platform kubeconfig show'))

/** The arguments of one of the tutorial's commands. */
function tutorialCommand(start: string): string {
  return TUTORIAL.match(new RegExp(`(?<=^./keelson )${start}[^>\n]*`, 'm'))![0].trim()
}

async function psql(sql: string): Promise<string> {
  const { endpoints, secrets } = await credentials()
  const url = `postgres://ann:${secrets['postgres-db-credentials'].ann}@${endpoints[0]}/shop`
  return kubectl(`-n tenant-shop exec postgres-db-1 -- psql -qAt ${url} -c '${sql}'`)
}

async function expectOrders(): Promise<void> {
  await expect
    .poll(() => psql('select count(*) from orders'), { interval: 10_000, timeout: 300_000 })
    .toBe('100')
}

describe.skipIf(lacksParts('platform', ...PLATFORM_PARTS) || lacksCharts('platform'))(
  'platform',
  () => {
    beforeAll(() => startSite(resources))
    afterAll(() => resources.disposeAsync())

    describe('the installation', installation)
    describe('one server', oneServer)
    describe('two servers', twoServers)
    describe('three servers', threeServers)
  },
)

function installation(): void {
  it('sets up one server with a VM that writes to disk, before Kubernetes is installed', async () => {
    const a = site.server('a')
    await keelson(
      `cluster init ${a.url} --uplink none --transit-encryption off --pool-directory /mnt/a ${SETUP}`,
    )
    await connectNat('a')
    await startGuest(keelson)
    await expectGuestWriting()
  })

  it('"platform install" reports all obstacles before it changes anything', async () => {
    const a = site.server('a')
    await a.ok(
      'touch /var/lib/kubelet/other; systemd-run -qu taken systemd-socket-activate -l 6443 true',
    )

    const { stderr } = await attempt(`${INSTALL} --pod-subnet 10.100.0.0/16`)
    await a.ok('rm /var/lib/kubelet/other; systemctl stop taken')

    expect(stderr).toContain('already has Kubernetes')
    expect(stderr).toContain('TCP port 6443 is in use')
    expect(stderr).toContain('network/default: 10.100.0.0/22 overlaps')
    expect((await attempt('platform install --from downloads --yes')).stderr).toContain(
      'kubeadm: its SHA-256 is',
    )
    expect(await keelson(`${INSTALL} --dry-run`)).toMatch(/a +192.0.2.11 +control plane +new/)
  })

  it('"platform install" finishes after being killed at each step', async () => {
    const steps = [
      'installing packages',
      'starting containerd',
      'importing images',
      'starting etcd',
      'kubeadm init',
      'the pod network',
      'the CSI driver',
      'waiting for Kubernetes',
      'applying the bundle',
    ]

    for (const step of steps) {
      const { code, stderr } = await attempt(INSTALL, new RegExp(step))
      expect(code, stderr).toBeNull()
    }
  })

  it('runs kubeadm again if the completion of its last run was not recorded', async () => {
    const a = site.server('a')
    await a.ok('rm -f /etc/keelson-kubernetes/joined')
    expect(await keelson(INSTALL)).toContain('Kubernetes is ready')
    await saveAdminConfig()
  })

  it("runs a tenant's PostgreSQL on a Keelson volume", async () => {
    const app = parse(/```yaml\n(.*?)```/s.exec(TUTORIAL)![1]!)
    await save('postgres.yaml', stringify({ ...app, spec: { ...app.spec, ...LAB_SPEC } }))

    await keelson(tutorialCommand('tenant create'))
    await save('shop.conf', await keelson(tutorialCommand('tenant kubeconfig create')))
    await kubectl('apply -f postgres.yaml', 'shop.conf')

    await keelson(tutorialCommand('app wait'))
    await psql('create table orders as select generate_series(1, 100)')
    await expectOrders()
    await expectGuestWriting()
  })

  it('the Kubernetes layer and the CSI sidecars need less than 400 MiB of memory', async ({
    annotate,
  }) => {
    const sizes = await site
      .server('a')
      .ok(
        'ps -o rss= $(systemctl show -P MainPID keelson-kubernetes) $(pgrep -f "^/program .*csi-address")',
      )

    const sizesMiB = sizes.split(/\s+/).map((kib) => Math.round(Number(kib) / 1_024))
    await annotate(`resident MiB: ${sizesMiB.join(', ')}`)

    expect(sizesMiB).toHaveLength(5)
    expect(sizesMiB.reduce((sum, size) => sum + size)).toBeLessThan(400)
  })
}

function oneServer(): void {
  it('enables another Kubernetes operator on the installed platform', async () => {
    expect((await attempt('platform enable mongo-operator')).stderr).toContain('is not a component')
    await keelson('platform enable mongodb-operator')
    expect(await kubectl('-n cozy-mongodb-operator get configmaps')).toContain('installed')
  })

  it('renews the Kubernetes certificates', async () => {
    const a = site.server('a')
    const serial = () =>
      a.ok('openssl s_client -connect 192.0.2.11:6443 </dev/null | openssl x509 -noout -serial')

    const scheduler = () => a.ok('pgrep -x kube-scheduler')
    const layer = () => a.ok('sha256sum /etc/keelson-kubernetes/layer/kubeconfig')
    const oldLayer = await layer()
    const [oldSerial, oldScheduler] = [await serial(), await scheduler()]

    await a.ok('systemctl start keelson-kubernetes-certificates')
    await expect.poll(scheduler, SLOWLY).not.toBe(oldScheduler)
    await expect.poll(serial, SLOWLY).not.toBe(oldSerial)
    await expect.poll(layer, SLOWLY).not.toBe(oldLayer)
    await expect.poll(() => kubectl('get --raw /readyz'), SLOWLY).toBe('ok')
  })

  it('reports a failed snapshot of Kubernetes until the next one succeeds', async () => {
    const a = site.server('a')
    const backups = '/var/backups/keelson-kubernetes'
    await a.ok(`mkdir -p ${backups}; mount -t tmpfs -o ro none ${backups}
      ! systemctl start keelson-kubernetes-backup`)

    await expect.poll(status, SLOWLY).toContain('keelson-kubernetes-backup.service')
    await a.ok(`umount ${backups}; systemctl start keelson-kubernetes-backup`)
    await expect.poll(status, SLOWLY).not.toContain('keelson-kubernetes-backup.service')
  })

  it('stopping Kubernetes unmounts pod volumes and is reported in the cluster status, while the VM keeps running', async () => {
    const a = site.server('a')
    await a.ok('systemctl start keelson-state-backup keelson-kubernetes-backup')
    expect(await keelson('cluster shutdown --dry-run')).toContain('Power off a')

    await a.ok('systemctl stop kubelet keelson-kubernetes-pods')
    expect(await a.ok('ps -eo comm; cat /proc/mounts')).not.toMatch(/^postgres|globalmount/m)
    await expect.poll(status, { ...SLOWLY, interval: 10_000 }).toContain('Kubernetes layer is down')
    await keelson('volume create during-outage --size 16MiB')
    await expectGuestWriting()
  })

  it("removes Kubernetes, and keeps the database's volume", async () => {
    expect(await keelson('platform remove --dry-run')).toMatch(/volume\/\S+ is kept/)
    await keelson('platform remove --yes')

    expect(
      await site.server('a').ok('ps -eo comm; nft list ruleset; ip link; ipset list -n'),
    ).not.toMatch(/kube|containerd|postgres/i)
    expect(await status()).not.toContain('Kubernetes')
    expect(await keelson('platform remove --yes')).toBe('Nothing to remove.\n')
  })

  it('reinstalls Kubernetes from the hourly backup, and the database has the same rows and password', async () => {
    const a = site.server('a')
    const backup = await a.ok('ls -t /var/backups/keelson-kubernetes/hour-* | head -n 1')
    await keelson(`${INSTALL} --restore ${a.root}${backup}`)
    await saveAdminConfig()
    await expectOrders()
  })
}

function twoServers(): void {
  it('joins a node to Kubernetes when it is added to the Keelson cluster', async () => {
    await addNode('b')
    await connectNat('b', `${await site.server('a').ok('cat /etc/keelson/nat.nft')}\n`)
    expect(await kubectl('get node b')).toMatch(/b +Ready +<none>/)
  })

  describe('the network', networkTests)

  it("resizes in place the placeholder pod that reserves the VMs' memory", async () => {
    const field = (path: string) =>
      kubectl(`-n keelson-csi get pod vm-memory-b -o 'jsonpath={${path}}'`)

    const granted = async () =>
      quantityOrZero(await field('.status.containerStatuses[0].resources.requests.memory'))

    const create = (name: string) =>
      keelson(`vm create ${name} --cpu 1 --memory 1GiB --no-default-network --node b`)

    await create('one')
    await expect.poll(granted, SLOWLY).toBeGreaterThan(0)

    const [uid, before] = [await field('.metadata.uid'), await granted()]

    await create('two')
    await expect.poll(granted, SLOWLY).toBeGreaterThan(before + 2 ** 30)
    await keelson('vm stop two --force')
    await expect.poll(granted, SLOWLY).toBe(before)
    expect(await field('.metadata.uid')).toBe(uid)
    await keelson('vm stop one --force')
  })
}

function threeServers(): void {
  const storeMembers = async () =>
    (await site.server('b').ok('/etc/keelson-kubernetes/etcdctl member list'))
      .match(/(?<=started, )\w+/g)
      ?.sort()

  it('grows the Kubernetes control plane when coordinators are added', async () => {
    for (const name of ['b', 'c']) await keelson(`cluster coordinator add ${site.server(name).url}`)

    // The first server's layer must find a leader that was added after it.
    await site.server('a').ok('systemctl restart keelson-coordinator')
    await expect.poll(() => site.server('a').ok('ss -Hltn sport 7443'), SLOWLY).toContain('LISTEN')
    await addNode('c')

    expect((await kubectl('get nodes')).match(/ Ready +control-plane/g)).toHaveLength(3)
    expect(await storeMembers()).toEqual(['a', 'b', 'c'])
    expect(await status()).toContain('Kubernetes control plane: yes')
  })

  it('"platform upgrade" upgrades Kubernetes on outdated nodes without restarting the running database', async () => {
    const a = site.server('a')
    const pids = async () =>
      (
        await a.ok('pgrep -ox postgres; systemctl show -P MainPID kubelet keelson-kubernetes-etcd')
      ).split(/\s+/)

    for (const name of ['a', 'b', 'c']) {
      await site
        .server(name)
        .ok(
          `sed -i s/${KUBERNETES.version}/v1.36.0/ /etc/keelson/platform.json /etc/keelson-kubernetes/joined`,
        )
    }

    await site.exec([
      'sh',
      '-c',
      `for sum in $(cut -c-64 downloads/SHA256SUMS); do rm -f ${a.root}/opt/keelson-kubernetes/installed/$sum; done`,
    ])

    const before = await pids()

    expect((await attempt(`platform upgrade ${YES}`, /b: upgrading to/)).code).toBeNull()
    expect((await attempt(INSTALL)).stderr).toContain('was interrupted')
    await keelson(`platform upgrade ${YES}`)

    expect((await pids()).map((pid) => before.includes(pid))).toEqual([true, false, false])
    await expectOrders()
    await expectGuestWriting()
  })

  it('replaces an etcd member that has lost its data', async () => {
    await site
      .server('c')
      .ok('systemctl stop keelson-kubernetes-etcd; rm -r /var/lib/keelson-kubernetes-etcd/member')
    await expect.poll(status, SLOWLY).toContain('Kubernetes is not ready on c')
    expect((await attempt('node maintenance verify b')).stderr).toContain(
      'bring Kubernetes on c back',
    )

    await keelson(`platform install ${YES}`)
    expect(await status()).toContain('Kubernetes control plane: yes')
  })

  it('serves tenants after losing the first server', async () => {
    await site.server('a').ok(DETACH)
    await site.server('a').kill()

    await expect.poll(() => keelson('tenant create late --memory 1GiB'), SLOWLY).toContain('late')
    await expect
      .poll(async () => {
        await save('late.conf', await keelson('tenant kubeconfig create late'))
        return kubectl('get resourcequota --request-timeout 10s', 'late.conf')
      }, SLOWLY)
      .toContain('tenant-quota')
  })

  it('removes a lost server from Kubernetes\' etcd, and a working server with "platform remove --node"', async () => {
    await keelson('node confirm-off a')
    await keelson('vm delete counter --force')
    await keelson('node delete a --lost --accept-data-loss')
    await keelson(`platform install --skip-bundle ${YES}`)
    expect(await storeMembers()).toEqual(['b', 'c'])

    await keelson(`platform remove --node c ${YES}`)
    await saveAdminConfig()
    expect(await storeMembers()).toEqual(['b'])
    expect(await kubectl('get nodes -o name')).toBe('node/b')
  })

  it('"platform remove --delete-volumes" deletes the volumes provisioned for pods, but not a volume that was only bound later', async () => {
    for (const name of [`pvc-${crypto.randomUUID()}`, 'bound-later']) {
      await keelson(`volume create ${name} --size 16MiB --label csi.keelson.io/claim-name=${name}`)
    }

    await keelson(`platform remove --delete-volumes ${YES}`)
    await expect.poll(() => keelson('volume list -o name'), SLOWLY).not.toContain('pvc-')
    expect(await keelson('volume list -o name')).toContain('bound-later')
  })
}
