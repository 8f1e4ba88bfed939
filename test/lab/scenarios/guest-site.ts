/** Fresh servers in containers, and a workstation that serves the image of a guest with sshd. */
import { spawn } from 'node:child_process'
import { mkdir, symlink, writeFile } from 'node:fs/promises'
import { join, resolve } from 'node:path'
import { expect } from 'vitest'
import { installTools } from '../../suites/packages.ts'
import type { Containers } from '../containers.ts'
import { build, startFreshContainers } from '../fresh-containers.ts'

const CLI = resolve(import.meta.dirname, '../../../keelson')
export const WORKSTATION = '192.0.2.1'

/** What libvirt and the userspace datapath need in a container. */
const ADAPT = String.raw`
  printf 'cgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n' >>/etc/libvirt/qemu.conf
  ovs-vsctl set Open_vSwitch . other_config:userspace-tso-enable=true
  systemctl restart libvirtd ovs-vswitchd
  ethtool -K keelson-nat tx off`

export interface GuestSite extends Containers {
  /** Runs a CLI, by default this checkout's, and returns its stdout. Throws if it fails. */
  keelson(line: string, cli?: string): Promise<string>
}

export async function startGuestSite(serverNames: readonly string[]): Promise<GuestSite> {
  installTools(['test/lab', 'test/machines'])
  const image = build('test/lab/image/ssh-guest')
  const containers = await startFreshContainers(serverNames)

  const { directory, namespace } = containers
  const www = join(directory, 'www')
  await mkdir(www)
  await symlink(image, join(www, 'debian-13'))
  await writeFile(join(directory, 'passwd'), `root:x:0:0::${directory}:/bin/sh\n`)
  const mirror = spawn('ip', ['netns', 'exec', namespace, 'busybox', 'httpd', '-f', '-h', www])

  return {
    ...containers,
    async keelson(line, cli = CLI) {
      // ssh takes the home directory from /etc/passwd.
      const script = `mount --bind passwd /etc/passwd && ${cli} ${line}`
      const { code, stderr, stdout } = await containers.exec([
        'unshare',
        '--mount',
        'sh',
        '-c',
        script,
      ])

      expect(code, stderr).toBe(0)
      return stdout
    },
    async stop() {
      mirror.kill()
      await containers.stop()
    },
  }
}

/** Runs `cluster init` on the server `a`, with an answers file. More nodes would need DRBD. */
export async function initCluster(site: GuestSite, cli?: string): Promise<void> {
  const server = site.server('a')

  // The CLI of an earlier release has no such key, and does not encrypt.
  const encryption = cli ? '' : ', transit-encryption: "off"'
  const answers = `{ servers: ["${server.url}"], pool-directory: /mnt/pool, emulation: true${encryption} }`
  await writeFile(join(site.directory, 'cluster.yaml'), answers)

  async function useUserspaceDatapath(): Promise<void> {
    await expect.poll(() => server.ok('ovs-vsctl list-br'), { interval: 5_000 }).toContain('br-nat')
    await site.keelson('bridge update a/br-nat --datapath userspace --no-wait', cli)
  }

  await Promise.all([
    site.keelson('cluster init -f cluster.yaml --yes', cli),
    useUserspaceDatapath(),
  ])
  await server.ok(ADAPT)
}

/** Creates the VM `web`, whose image ends at 32 MiB of its 48 MiB disk. */
export async function createFirstVm(site: GuestSite, cli?: string): Promise<void> {
  const defaults = 'vm.cpus=1 vm.memory=192MiB vm.disk-size=48MiB'
  await site.keelson(`cluster settings set image.mirror=http://${WORKSTATION} ${defaults}`, cli)
  await site.keelson('vm create web --image debian-13', cli)
}
