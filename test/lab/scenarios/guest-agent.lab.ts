/** Real cloud-init and APT install the guest agent from vendor data, in a Debian 13 container. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { GUEST_AGENT_VENDOR_DATA } from '../../../coordinator/src/kinds/vms/cloud-init/index.ts'
import { type Container, type Containers, startContainers } from '../containers.ts'
import { build } from '../fresh-containers.ts'

const MIRROR = 'deb [trusted=yes] copy:/srv/mirror ./'
/** Accepts connections, and never answers. */
const SILENT_MIRROR = 'deb [trusted=yes] http://127.0.0.1:8080 ./'

/** A container has no virtio channel, so the agent listens on a socket. */
const PREPARE = String.raw`cd /etc/systemd/system
  printf '[Service]\nExecStart=/usr/sbin/qemu-ga -m unix-listen -p /run/qga.sock\n' >qemu-guest-agent.service
  printf '[Socket]\nListenStream=127.0.0.1:8080\n' >silent.socket
  printf '[Service]\nExecStart=sleep infinity\n' >silent.service
  systemctl add-wants sockets.target silent.socket
  rm /etc/cloud/cloud-init.disabled`

let site: Containers
let guest: Container

async function firstBoot(mirror: string, cloudConfig: string): Promise<void> {
  const seed = join(guest.root, 'var/lib/cloud/seed/nocloud')
  await mkdir(seed, { recursive: true })
  await writeFile(join(seed, 'meta-data'), 'instance-id: web\n')
  await writeFile(join(seed, 'user-data'), `#cloud-config\n${cloudConfig}\n`)
  await writeFile(join(seed, 'vendor-data'), GUEST_AGENT_VENDOR_DATA)
  await guest.ok(`echo '${mirror}' >/etc/apt/sources.list; ${PREPARE}`)

  await guest.kill()
  await guest.boot()

  const status = JSON.parse(await guest.ok('cloud-init status --wait --format json || true'))
  expect(status).toMatchObject({ status: 'done', datasource: 'nocloud', errors: [] })
}

const agentState = (): Promise<string> => guest.ok('systemctl is-active qemu-guest-agent || true')

beforeAll(async () => {
  site = await startContainers({
    names: ['web'],
    image: build('test/lab/image/cloud-init-container'),
  })
  guest = site.server('web')
})
afterAll(() => site?.stop())

it("cloud-init starts the guest agent, and still applies the user's own packages, commands and accounts", async () => {
  await firstBoot(MIRROR, 'packages: [hello]\nruncmd: [hello >/root/ran]\nusers: [{name: deploy}]')

  await expect.poll(agentState).toBe('active')
  expect(await guest.ok('cat /root/ran')).toBe('Hello, world!')

  // This is what the warning about the login user predicts.
  expect(await guest.ok('ls /home')).toBe('deploy')
})

it('a guest boots without an APT mirror, and installs the guest agent once a mirror is available', async ({
  annotate,
}) => {
  await guest.reinstall()
  await firstBoot(SILENT_MIRROR, 'runcmd: [echo yes >/root/ran]')

  expect(await guest.ok('cat /root/ran')).toBe('yes')
  expect(await agentState()).toBe('inactive')

  await guest.ok(`echo '${MIRROR}' >/etc/apt/sources.list`)
  await annotate(await guest.ok('cloud-init analyze blame | grep vendor'))
  await expect.poll(agentState, { interval: 2_000 }).toBe('active')
})
