/**
 * `platform install` with real kubeadm, containerd, etcd and kube-router: on one server and
 * then a worker, followed by `platform remove`.
 */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { renderNatRules } from '../../../cli/src/servers/index.ts'
import { quantityOrZero } from '../../../kubernetes/src/api-server/index.ts'
import { type ImageSpec, saveImage } from '../../kubernetes/node/images.ts'
import { CNPG_MANIFEST, POSTGRES } from '../../kubernetes/operators/apps/cloudnative-pg.ts'
import { lacksParts, suppliedPart } from '../../kubernetes/operators/supplied-parts.ts'
import { kubernetesProgram } from '../../kubernetes/programs.ts'
import { installTools } from '../../suites/packages.ts'
import type { CommandResult, Containers } from '../containers.ts'
import { SHARE_AGENT_MOUNTS, startPlatformContainers } from '../platform-containers.ts'
import { buildDownloads, PLATFORM_PARTS } from '../platform-downloads.ts'

const INSTALL = 'platform install -f platform.yaml --yes --timeout 4m'
const SETUP = '--emulation --yes --timeout 4m'
const SLOWLY = { interval: 3_000, timeout: 180_000 }

let site: Containers

function stdoutOf({ code, stderr, stdout }: CommandResult): string {
  expect(code, stderr).toBe(0)
  return stdout
}

const attempt = (line: string, killAt?: RegExp) => site.run(line.split(' '), killAt)
const keelson = async (line: string) => stdoutOf(await attempt(line))
const save = (name: string, text: string) => writeFile(join(site.directory, name), text)

async function kubectl(line: string, config = 'admin.conf'): Promise<string> {
  const script = `${await kubernetesProgram('kubectl')} --kubeconfig ${config} ${line}`
  return stdoutOf(await site.exec(['sh', '-c', script])).trim()
}

/** Starts a web server in a tenant's namespace, and returns its address and port. */
async function startPod(
  tenant: string,
  name: string,
  nodeName: string,
  labels: object = {},
): Promise<string> {
  const command = ['sh', '-c', 'trap exit TERM; httpd -f -p 8080 & wait']
  const spec = {
    nodeName,
    containers: [{ name, image: 'busybox', imagePullPolicy: 'Never', command }],
  }
  await save(
    'pod.json',
    JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name, labels }, spec }),
  )
  await expect.poll(() => kubectl(`-n tenant-${tenant} apply -f pod.json`), SLOWLY).toContain(name)

  const ready = `wait pod/${name} --for condition=Ready --timeout 3m -o jsonpath={.status.podIP}`
  return `${await kubectl(`-n tenant-${tenant} ${ready}`)} 8080`
}

/** The targets to which a tenant's pod `web` can connect. */
async function reachable(tenant: string, targets: readonly string[]): Promise<string[]> {
  const probes = targets.map((target) => `(! nc -w 3 ${target} -e true || echo ${target}) &`)
  const open = await kubectl(`-n tenant-${tenant} exec web -- sh -c '${probes.join(' ')} wait'`)
  return targets.filter((target) => open.split('\n').includes(target))
}

async function expectReach(
  tenant: string,
  open: readonly string[],
  closed: readonly string[],
): Promise<void> {
  // Policies take a moment to admit a new pod, but must never admit too much.
  await expect.poll(() => reachable(tenant, open), SLOWLY).toEqual(open)
  expect(await reachable(tenant, closed)).toEqual([])
}

async function installCloudNativePg(): Promise<void> {
  const manifest = await readFile(suppliedPart(CNPG_MANIFEST), 'utf8')
  const operator: ImageSpec = {
    name: /image: (ghcr\S+)/.exec(manifest)![1]!,
    files: { '/operator/manager_amd64': suppliedPart('cnpg-manager') },
    script: 'ln -s operator/manager_amd64 manager',
  }
  for (const image of [operator, POSTGRES]) {
    await saveImage(join(site.server('a').root, 'srv/image.tar'), image)
    await site
      .server('a')
      .ok('/opt/keelson-kubernetes/bin/ctr -n k8s.io images import /srv/image.tar')
  }

  const adapted = manifest
    .replace('imagePullPolicy: Always', 'imagePullPolicy: Never')
    .replace('cpu: 100m', 'cpu: "1"')
  await save('cnpg.yaml', adapted)
  await kubectl('apply --server-side -f cnpg.yaml')
  await kubectl('-n cnpg-system rollout status deployment --timeout 3m')
}

const isSkipped = lacksParts('platform', ...PLATFORM_PARTS, CNPG_MANIFEST, 'cnpg-manager')

describe.skipIf(isSkipped)('platform', () => {
  const guests = () => site.server('a').ok('pgrep -f "^[^ ]*qemu-system.*guest="')
  let guestBefore: string

  beforeAll(async () => {
    installTools(['test/kubernetes/node'])
    site = await startPlatformContainers(['a', 'b', 'c'])
    await buildDownloads(join(site.directory, 'downloads'))
    await save(
      'platform.yaml',
      '{ domain: example.org, from: downloads, checksums: downloads/SHA256SUMS, storage-class: local }',
    )
  })
  afterAll(() => site?.stop())

  it('starts from one server with a VM and the NAT rules', async () => {
    const a = site.server('a')
    await keelson(`cluster init ${a.url} --uplink none --pool-directory /mnt/a ${SETUP}`)
    await writeFile(join(a.root, 'etc/keelson/nat.nft'), renderNatRules(['192.0.2.0/24'], false))
    await a.ok(String.raw`nft -f /etc/keelson/nat.nft
      printf 'cgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n' >>/etc/libvirt/qemu.conf
      systemctl restart libvirtd`)

    await a.ok(SHARE_AGENT_MOUNTS)
    await keelson('vm create idle --cpu 1 --memory 1GiB --no-default-network --timeout 3m')
    await expect.poll(guests, SLOWLY).not.toBe('')
    guestBefore = await guests()
  })

  it('reports all obstacles before any change', async () => {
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

  it('finishes after being killed at each step', async () => {
    const steps = [
      'installing packages',
      'starting containerd',
      'importing images',
      'starting etcd',
      'kubeadm init',
      'the pod network',
      'the CSI driver',
      'waiting for Kubernetes',
    ]
    for (const step of steps) {
      const { code, stderr } = await attempt(INSTALL, new RegExp(step))
      expect(code, stderr).toBeNull()
    }
  })

  it('repeats a kubeadm run whose end was not recorded', async () => {
    await site.server('a').ok('rm -f /etc/keelson-kubernetes/joined')
    expect(await keelson(INSTALL)).toContain('Kubernetes is ready')
    await save('admin.conf', await keelson('platform kubeconfig'))
  })

  it("runs a tenant's PostgreSQL on a Keelson volume", async ({ annotate }) => {
    await installCloudNativePg()
    await keelson('tenant create shop')
    await save('shop.conf', await keelson('tenant kubeconfig shop'))
    const spec = {
      version: 'v15',
      replicas: 1,
      size: '400Mi',
      users: { ann: {} },
      databases: { shop: { roles: { admin: ['ann'] } } },
    }
    await save(
      'postgres.yaml',
      JSON.stringify({
        apiVersion: 'apps.cozystack.io/v1alpha1',
        kind: 'Postgres',
        metadata: { name: 'db' },
        spec,
      }),
    )
    await kubectl('apply -f postgres.yaml', 'shop.conf')

    await keelson('app wait tenant-shop/Postgres/db --timeout 4m')
    const { endpoints, secrets } = JSON.parse(
      await keelson('app credentials tenant-shop/Postgres/db -o json'),
    )
    const url = `postgres://ann:${secrets['postgres-db-credentials'].ann}@${endpoints[0]}/shop`
    const sql = 'create table orders as select generate_series(1, 100); select count(*) from orders'
    expect(await kubectl(`-n tenant-shop exec postgres-db-1 -- psql -qAt ${url} -c '${sql}'`)).toBe(
      '100',
    )
    await annotate(
      await site
        .server('a')
        .ok('grep VmRSS /proc/$(systemctl show -P MainPID keelson-kubernetes)/status'),
    )
  })

  it('joins a node that was added later', async () => {
    await keelson(`node add ${site.server('b').url} --pool-directory /mnt/b ${SETUP}`)
    expect((await attempt(INSTALL)).stderr).toContain('b: keelson-agent is stopped or has its own')

    await site.server('b').ok(SHARE_AGENT_MOUNTS)
    await keelson(INSTALL)
    expect(await kubectl('get node b')).toMatch(/b +Ready +<none>/)
  })

  it("resizes the placeholder for the VMs' memory in place", async () => {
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
  })

  it('isolates tenants from each other and from the nodes', async () => {
    for (const name of ['bank', 'shop-dev']) await keelson(`tenant create ${name}`)
    const shop = await startPod('shop', 'web', 'a')
    const shared = await startPod('shop', 'shared', 'a', { 'cozystack.io/service': 'etcd' })
    const child = await startPod('shop-dev', 'web', 'b')
    const bank = await startPod('bank', 'web', 'a')
    const farBank = await startPod('bank', 'far', 'b')
    const database = 'postgres-db-rw.tenant-shop.svc.cluster.local 5432'
    const nodes = [22, 179, 2379, 2479, 7443, 10_250].map((port) => `192.0.2.11 ${port}`)
    nodes.push('192.0.2.12 22', '10.244.0.1 22')

    await expectReach('bank', [bank, farBank], [shop, shared, child, database, ...nodes])
    await expectReach('shop', [shop, child, database, '192.0.2.13 22'], [bank, farBank, ...nodes])
    await expectReach('shop-dev', [shared], [shop, bank, farBank, database, ...nodes])

    await site.server('a').ok('nft delete table inet keelson-kubernetes')
    await expect.poll(() => reachable('bank', nodes), SLOWLY).toEqual([])
  })

  it('renews the certificates', async () => {
    const a = site.server('a')
    const serial = () =>
      a.ok('openssl s_client -connect 192.0.2.11:6443 </dev/null | openssl x509 -noout -serial')
    const scheduler = () => a.ok('pgrep -x kube-scheduler')
    const [oldSerial, oldScheduler] = [await serial(), await scheduler()]

    await a.ok('systemctl start keelson-kubernetes-certificates')
    await expect.poll(scheduler, SLOWLY).not.toBe(oldScheduler)
    await expect.poll(serial, SLOWLY).not.toBe(oldSerial)
    await expect.poll(() => kubectl('get --raw /readyz'), SLOWLY).toBe('ok')
  })

  it("removes Kubernetes, and keeps the VM running and the database's files", async () => {
    const a = site.server('a')
    expect(await keelson('platform remove --dry-run')).toMatch(/volume\/\S+ is kept/)
    await keelson('platform remove --yes')

    expect(await a.ok('ps -eo comm; nft list ruleset; ip link; ipset list -n')).not.toMatch(
      /kube|containerd|postgres/i,
    )
    expect(
      await a.ok("find /mnt/a -type f -size +100M -exec debugfs -R 'cat pgdata/PG_VERSION' {} ';'"),
    ).toBe('15')
    expect(await guests()).toBe(guestBefore)
    expect(await keelson('platform remove --yes')).toBe('Nothing to remove.\n')
  })
})
