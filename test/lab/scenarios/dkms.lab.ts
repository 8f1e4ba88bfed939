/**
 * `cluster init` builds LINBIT's drbd-dkms on a Debian 13 server that has no compiler, headers or
 * route to the outside. Each test continues where the previous one ended.
 */
import { resolve } from 'node:path'
import type { RemoteHost } from '@keelson/shared/exec'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { checkDrbdSource } from '../../../cli/src/servers/setup/check-drbd.ts'
import type { DrbdRepository } from '../../../cli/src/servers/setup/drbd-source.ts'
import { installTools } from '../../suites/packages.ts'
import { type Container, type Containers, startContainers } from '../containers.ts'
import { build, DETACH } from '../fresh-containers.ts'
import { linbitPackage } from '../linbit-packages.ts'
import {
  loadOnRealKernel,
  prepareServer,
  publishLinbitPackages,
  RELEASE_FILE,
} from './dkms-server.ts'

const CLI = resolve(import.meta.dirname, '../../../keelson')
/** A container has no KVM, no disk and no Open vSwitch module. */
const FLAGS = '--emulation --pool-directory /mnt/pool --uplink none --transit-encryption off'
const SNAPSHOT = `find /etc /var/lib/apt /var/lib/dpkg /var/cache/apt /tmp -type f -printf '%p %T@\\n'`
const REPOSITORY = 'file:/srv/linbit'

let site: Containers
let server: Container
let kernel: string
let key: string

beforeAll(async () => {
  installTools(['test/lab/containers', 'test/lab/scenarios/dkms'])
  site = await startContainers({ names: ['a'], image: build('test/lab/image/debian-13') })
  server = site.server('a')
  kernel = await prepareServer(server)
  key = publishLinbitPackages(server)
})
afterAll(async () => {
  await Promise.allSettled([server?.ok(DETACH)])
  await site?.stop()
})

/** Runs an unattended setup that must fail, and returns its message. */
async function refusal(...flags: readonly string[]): Promise<string> {
  const args = ['cluster', 'init', server.url, ...FLAGS.split(' '), '--yes', ...flags]
  const { code, stderr } = await site.run(args)
  expect(code, stderr).toBe(6)
  return stderr
}

describe('the preflight check', () => {
  let before: string

  beforeAll(async () => {
    before = await server.ok(SNAPSHOT)
  })

  function checkRepository(repository: DrbdRepository): Promise<string[]> {
    const host: RemoteHost = { run: (script) => server.ok(script), close: () => undefined }
    const choice = { source: 'linbit', repository, files: [], allowsSpaas: false } as const
    return checkDrbdSource(host, { kernel, release: 'debian 13' }, choice)
  }

  it('reports missing headers and a missing package together', async () => {
    await server.ok(`echo 6.12.1-amd64 >/run/old && mount --bind /run/old ${RELEASE_FILE}`)
    const message = await refusal('--drbd', 'apt').finally(() =>
      server.ok(`umount ${RELEASE_FILE}`),
    )

    expect(message).toContain('no headers for the running Linux 6.12.1-amd64')
    expect(message).toContain('no APT source has drbd-dkms')
  })

  it("refuses drbd-dkms without LINBIT's tools", async () => {
    const message = await refusal('--drbd-package', linbitPackage('drbd-dkms'))
    expect(message).toContain('Depends: drbd-utils (>= 9.')
  })

  it('accepts a repository only with the pinned key', async () => {
    expect(await checkRepository({ url: REPOSITORY, key })).toEqual([])

    const [problem] = await checkRepository({ url: REPOSITORY, key: 'A'.repeat(40) })
    expect(problem).toMatch(/apt-get update fails.*not signed/)
  })

  it('leaves the server unchanged', async () => {
    expect(await server.ok(SNAPSHOT)).toBe(before)
  })
})

describe('the setup', { timeout: 3_600_000 }, () => {
  beforeAll(async () => {
    await server.ok(
      `! command -v gcc && ! command -v drbdadm && [ ! -e /lib/modules/${kernel}/build ]`,
    )
    await server.ok(`
      echo 'deb [signed-by=/srv/linbit/package-signing-pubkey.asc] ${REPOSITORY}/public proxmox-9 drbd-9' >>/etc/apt/sources.list
      apt-get update`)
  })

  it('shows the cause of a failed build, and does not fall back to the patch service', async () => {
    await server.ok('dpkg-divert --rename /usr/bin/spatch')
    const message = await refusal('--drbd', 'apt')
    await server.ok('dpkg-divert --rename --remove /usr/bin/spatch')

    expect(message).toContain('spatch-as-a-service was disabled')
    expect(message).toContain('pass --drbd-spaas')
    expect(await server.ok('dpkg --audit')).toBe('')

    const reset = await site.run(['cluster', 'reset', server.url, '--yes'])
    expect(reset.code, reset.stderr).toBe(0)
  })

  it('builds the module with the default answers', async () => {
    const dialog = String.raw`set timeout -1
      spawn ${CLI} cluster init ${server.url} ${FLAGS}
      expect {
        -exact {DRBD source [apt]} { send "\r"; exp_continue }
        -exact {DRBD source [linbit]} { exit 1 }
        "Apply this plan" { send "y\r"; exp_continue }
        eof { exit [lindex [wait] 3] }
      }`

    const { code, stdout } = await site.exec(['expect', '-c', dialog])

    expect(code, stdout.slice(-3_000)).toBe(0)
    expect(stdout).toContain('DRBD source [apt]')
    expect(await server.ok(`dkms status -k ${kernel}`)).toMatch(/^drbd\/9.*: installed/)
  })

  it("builds a DRBD module that Debian's kernel can load", async () => {
    const output = await loadOnRealKernel(server, kernel)

    expect(output).toContain('/sys/module/drbd/version:9.')
    expect(output).toContain('/sys/module/drbd_transport_tcp/version:9.')
  })
})

it('"cluster upgrade" repairs an older node\'s DRBD shutdown units without running drbd-graceful-disconnect', async () => {
  await server.ok(`rm -r /etc/systemd/system/drbd-graceful-*
    systemctl daemon-reload
    systemctl start drbd-graceful-disconnect drbd-graceful-down
    shim=$(dpkg -L drbd-utils | grep service-shim)
    sed -i '1a echo $1 >>/run/shim-calls' $shim`)

  const { code, stderr } = await site.run(['cluster', 'upgrade'])
  expect(code, stderr).toBe(0)

  expect(await server.ok('systemctl show -p After libvirt-guests')).toContain('drbd-graceful-down')
  await server.ok('systemctl stop drbd-graceful-disconnect drbd-graceful-down')
  expect(await server.ok('cat /run/shim-calls')).toBe('down')
})
