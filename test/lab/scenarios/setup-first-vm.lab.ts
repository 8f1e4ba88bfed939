/** From one fresh server in a container to a command in a guest, which has outside access. */
import { type ChildProcess, spawn } from 'node:child_process'
import { copyFile, mkdir, symlink, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import type { Containers } from '../containers.ts'
import { build, startFreshContainers } from '../fresh-containers.ts'
import { checkNatGuard } from './nat-guard.ts'

const CLI = resolve(import.meta.dirname, '../../../keelson')
const WORKSTATION = '192.0.2.1'

/** What libvirt and the userspace datapath need in a container. */
const ADAPT = String.raw`
  printf 'cgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n' >>/etc/libvirt/qemu.conf
  ovs-vsctl set Open_vSwitch . other_config:userspace-tso-enable=true
  systemctl restart libvirtd ovs-vswitchd
  ethtool -K keelson-nat tx off`

let site: Containers
let mirror: ChildProcess

async function keelson(line: string): Promise<string> {
  // ssh takes the home directory from /etc/passwd.
  const script = `mount --bind passwd /etc/passwd && ${CLI} ${line}`
  const { code, stderr, stdout } = await site.exec(['unshare', '--mount', 'sh', '-c', script])
  expect(code, stderr).toBe(0)
  return stdout
}

beforeAll(async () => {
  installTools(['test/lab', 'test/machines'])
  site = await startFreshContainers(['a'])

  const { directory, namespace } = site
  const www = join(directory, 'www')
  await mkdir(www)
  await symlink(build('test/lab/image/ssh-guest'), join(www, 'debian-13'))
  await writeFile(join(directory, 'passwd'), `root:x:0:0::${directory}:/bin/sh\n`)
  mirror = spawn('ip', ['netns', 'exec', namespace, 'busybox', 'httpd', '-f', '-h', www])
})
afterAll(async () => {
  mirror?.kill()
  await site?.stop()
})

it('sets up the server from an answers file', async () => {
  const server = site.server('a')
  const answers = `{ servers: ["${server.url}"], pool-directory: /mnt/pool, emulation: true }`
  await writeFile(join(site.directory, 'cluster.yaml'), answers)

  async function useUserspaceDatapath(): Promise<void> {
    await expect.poll(() => server.ok('ovs-vsctl list-br'), { interval: 5_000 }).toContain('br-nat')
    await keelson('bridge update a/br-nat --datapath userspace --no-wait')
  }

  await Promise.all([keelson('cluster init -f cluster.yaml --yes'), useUserspaceDatapath()])
  await server.ok(ADAPT)
})

it('runs a command in the first VM', async () => {
  await keelson(
    `cluster settings set image.mirror=http://${WORKSTATION} vm.cpus=1 vm.memory=192MiB vm.disk-size=48MiB`,
  )
  await keelson('vm create web --image debian-13')
  expect(await keelson('vm ssh web -- hostname')).toBe('web\n')
})

it('lets the guest reach the outside, but not its node', async () => {
  const download = `timeout 60 wget -qO- http://${WORKSTATION}/debian-13/SHA512SUMS`
  expect(await keelson(`vm ssh web -- '${download}'`)).toContain('debian-13-generic')
  const targets = [`${WORKSTATION} 80`, `${site.server('a').address} 2379`, '198.19.255.1 22']
  const probes = targets.map((target) => `! nc -w 10 ${target} -e true || echo ${target}`)
  expect(await keelson(`vm ssh web -- '${probes.join('; ')}'`)).toBe(`${WORKSTATION} 80\n`)
})

it('keeps the guest from its node while a firewall is applied', async ({ annotate }) => {
  const server = site.server('a')
  const outageSeconds = await checkNatGuard({
    inGuest: (script) => keelson(`vm ssh web -- '${script}'`),
    onGateway: server.ok,
    nodeAddress: server.address,
    outside: `${WORKSTATION} 80`,
  })

  await annotate(`outside access returned after ${outageSeconds.toFixed(1)} s`)
})

it('replaces the NAT unit of release 0.4.0, which stopped with nftables', async () => {
  const server = site.server('a')
  const unit = join(server.root, 'etc/systemd/system/keelson-nat.service')
  await copyFile(join(import.meta.dirname, 'testdata/keelson-nat-0.4.0.service'), unit)
  await server.ok('systemctl reenable -q keelson-nat')

  const linkIndex = (): Promise<string> => server.ok('ip -o link show keelson-nat | cut -d: -f1')
  const before = await linkIndex()

  await keelson('cluster upgrade')
  await server.ok('systemctl start nftables; systemctl disable -q --now nftables')

  expect(await linkIndex()).toBe(before)
  await expect
    .poll(() => keelson(`vm ssh web -- '! nc -w 10 ${WORKSTATION} 80 -e true || echo connected'`))
    .toBe('connected\n')
})
