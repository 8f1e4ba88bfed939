/** From one fresh server in a container to a command in a guest, which has outside access. */
import { copyFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import {
  createFirstVm,
  type GuestSite,
  initCluster,
  startGuestSite,
  WORKSTATION,
} from './guest-site.ts'
import { checkNatGuard } from './nat-guard.ts'

let site: GuestSite

const keelson = (line: string): Promise<string> => site.keelson(line)

beforeAll(async () => {
  site = await startGuestSite(['a'])
})
afterAll(() => site?.stop())

it('sets up the server from an answers file', () => initCluster(site))

it('runs a command in the first VM', async () => {
  await createFirstVm(site)
  expect(await keelson('vm ssh web -- hostname')).toBe('web\n')
})

it('lets the guest reach the outside, but not its node', async () => {
  const download = `timeout 60 wget -qO- http://${WORKSTATION}/debian-13/SHA512SUMS`
  expect(await keelson(`vm ssh web -- '${download}'`)).toContain('debian-13-generic')
  const targets = [`${WORKSTATION} 80`, `${site.server('a').address} 2379`, '198.19.255.1 22']
  const probes = targets.map((target) => `! nc -w 10 ${target} -e true || echo ${target}`)
  expect(await keelson(`vm ssh web -- '${probes.join('; ')}'`)).toBe(`${WORKSTATION} 80\n`)
})

it("blocks the guest's access to its node even while firewall rules are being applied", async ({
  annotate,
}) => {
  const server = site.server('a')
  const outageSeconds = await checkNatGuard({
    inGuest: (script) => keelson(`vm ssh web -- '${script}'`),
    onGateway: server.ok,
    nodeAddress: server.address,
    outside: `${WORKSTATION} 80`,
  })

  await annotate(`outside access returned after ${outageSeconds.toFixed(1)} s`)
})

it('replaces the systemd NAT unit of release 0.4.0, which stopped whenever nftables stopped', async () => {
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
