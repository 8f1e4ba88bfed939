/** The servers of the `platform` scenario, and what its tests do on them. */
import { spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import { KUBERNETES, renderNatRules } from '../../../cli/src/servers/index.ts'
import { relay } from '../../kubernetes/operators/relay.ts'
import { installTools } from '../../suites/packages.ts'
import type { CommandResult, Containers } from '../containers.ts'
import { servePlatformCharts } from '../platform-charts.ts'
import { startPlatformContainers } from '../platform-containers.ts'
import { buildDownloads, bundleImages, programOf } from '../platform-downloads.ts'
import { assemble } from './counter.ts'

/** For `expect.poll`. */
export const SLOWLY = { interval: 3_000, timeout: 180_000 }

/** The app that the tutorial creates. */
export const DATABASE = 'tenant-shop/Postgres/db'

/** Set by `startServers`. */
export let site: Containers

/** Boots the servers. */
export async function startServers(
  resources: AsyncDisposableStack,
  names: readonly string[],
  subnet?: string,
): Promise<void> {
  installTools(['test/kubernetes/node'])
  site = await startPlatformContainers(names, subnet)
  resources.defer(site.stop)
}

/** Boots a, b and c, and writes the answers file lab.yaml, which names the local mirrors. */
export async function startSite(resources: AsyncDisposableStack): Promise<void> {
  installTools(['test/kubernetes/operators/bundles'])
  await startServers(resources, ['a', 'b', 'c'])
  await buildDownloads(join(site.directory, 'downloads'), bundleImages())

  // A Unix socket is reachable from both networks.
  const charts = resources.use(await servePlatformCharts(site.directory))
  const path = join(site.directory, 'mirror.sock')
  const outside = relay({ path }, { host: '127.0.0.1', port: Number(new URL(charts.address).port) })
  const inside = spawn('ip', [
    'netns',
    'exec',
    site.namespace,
    'socat',
    'TCP-LISTEN:5000,fork',
    `UNIX-CONNECT:${path}`,
  ])

  resources.defer(() => void outside.close())
  resources.defer(() => void inside.kill())

  await save(
    'lab.yaml',
    '{ from: downloads, checksums: downloads/SHA256SUMS, mirror: "http://192.0.2.1:5000", storage-class: local }',
  )
}

/** The output of a command that has to succeed. */
export function stdoutOf({ code, stderr, stdout }: CommandResult): string {
  expect(code, stderr).toBe(0)
  return stdout
}

/** Runs the CLI, which may fail. */
export const attempt = (line: string, killAt?: RegExp) => site.run(line.split(' '), killAt)
/** Runs the CLI, and returns its output. */
export const keelson = async (line: string) => stdoutOf(await attempt(line))
/** The database's endpoints and secrets. */
export const credentials = async () =>
  JSON.parse(await keelson(`app credentials show ${DATABASE} -o json`))
/** Writes a file on the workstation. */
export const save = (name: string, text: string) => writeFile(join(site.directory, name), text)

/** Runs kubectl on the workstation. */
export async function kubectl(line: string, config = 'admin.conf'): Promise<string> {
  const script = `${await programOf(KUBERNETES, 'kubectl')} --kubeconfig ${config} ${line}`
  return stdoutOf(await site.exec(['sh', '-c', script])).trim()
}

/** Starts the guest of counter.s on the server a, through the CLI that `run` calls. */
export async function startGuest(run: (line: string) => Promise<string>): Promise<void> {
  const a = site.server('a')
  await run('volume create root --size 16MiB')
  await writeFile(join(a.root, 'srv/counter'), assemble(site.directory, 'counter'))
  await a.ok(String.raw`dd if=/srv/counter of=/run/keelson/volumes/root conv=nocreat,fsync
      printf 'cgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n' >>/etc/libvirt/qemu.conf
      systemctl restart libvirtd`)

  await run(
    'vm create counter --cpu 1 --memory 1GiB --volume root --no-default-network --timeout 3m',
  )
}

/** The guest of counter.s has never restarted, has read back each write, and still writes. */
export async function expectGuestWriting(): Promise<void> {
  const sector = 'dd if=/run/keelson/volumes/root skip=1 count=1 iflag=direct | od -An -tu4 -N12'
  const read = async () => (await site.server('a').ok(sector)).split(/\s+/).map(Number)

  const [count, surprises, bootCount] = await read()
  expect({ bootCount, surprises }).toEqual({ bootCount: 0, surprises: 0 })
  await expect.poll(async () => (await read())[0], SLOWLY).toBeGreaterThan(count!)
}

/** Starts a web server in a tenant's namespace, and returns its address and port. */
export async function startPod(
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
export async function reachable(tenant: string, targets: readonly string[]): Promise<string[]> {
  const probes = targets.map((target) => `(! nc -w 3 ${target} -e true || echo ${target}) &`)
  const open = await kubectl(`-n tenant-${tenant} exec web -- sh -c '${probes.join(' ')} wait'`)
  return targets.filter((target) => open.split('\n').includes(target))
}

/** Whether an address answers a ping from a tenant's pod `web`. */
export async function pings(tenant: string, address: string): Promise<boolean> {
  const probe = `ping -c 2 -W 3 ${address} || true`
  return (await kubectl(`-n tenant-${tenant} exec web -- sh -c '${probe}'`)).includes('bytes from')
}

/** Probes from a tenant's pod `web`. */
export async function expectReach(
  tenant: string,
  open: readonly string[],
  closed: readonly string[],
): Promise<void> {
  // Policies take a moment to admit a new pod, but must never admit too much.
  await expect.poll(() => reachable(tenant, open), SLOWLY).toEqual(open)
  expect(await reachable(tenant, closed)).toEqual([])
}

/** Gives a server the rules and the link of the NAT uplink. A namespace stands in for OVN. */
export async function connectNat(
  name: string,
  rules = renderNatRules(['192.0.2.0/24'], false),
): Promise<void> {
  const { ok, root } = site.server(name)
  await writeFile(join(root, 'etc/keelson/nat.nft'), rules)
  await ok(`nft -f /etc/keelson/nat.nft
    ip netns add routers
    ip link add keelson-nat up type veth peer uplink netns routers
    ip address add 198.19.255.1/24 dev keelson-nat
    ip -n routers link set uplink up`)
}

/** Whether a VM whose router has this address and gateway node can connect to "host:port". */
export async function reachesFromVm(
  gateway: string,
  router: string,
  target: string,
): Promise<boolean> {
  const answer = await site.server(gateway).ok(`ip -n routers address flush dev uplink
    ip -n routers address add ${router}/24 dev uplink
    ip -n routers route replace default via 198.19.255.1
    ! nsenter --net=/run/netns/routers timeout 3 bash -c '</dev/tcp/${target.replace(':', '/')}' || echo open`)

  return answer === 'open'
}
