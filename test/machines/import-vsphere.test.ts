/** Imports from vcsim, through a proxy that causes faults, into a real node. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { closeSync, openSync, truncateSync, writeFileSync, writeSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest'
import { examplesAt } from '../docs/example-sites.ts'
import { runExample } from '../docs/run-example.ts'
import { lacksParts } from '../kubernetes/operators/supplied-parts.ts'
import { type GuestCluster, startGuestCluster } from './host.ts'
import { diskDevice, PASSWORD, startVsphere, type Vsphere } from './vsphere.ts'
import { NO_FAULTS } from './vsphere-proxy.ts'

const MIB = 2 ** 20
const MAC = '00:50:56:01:02:03'
const NIC = `<device xsi:type="VirtualVmxnet3"><key>4000</key>
  <backing xsi:type="VirtualEthernetCardNetworkBackingInfo"><deviceName>VM Network</deviceName></backing>
  <connectable><startConnected>true</startConnected></connectable>
  <addressType>manual</addressType><macAddress>${MAC}</macAddress></device>`

const ENCRYPTED = `<backing><crypto xsi:type="CryptoSpecEncrypt">
  <cryptoKeyId><keyId>k</keyId></cryptoKeyId></crypto></backing>`

let cluster: GuestCluster
let vsphere: Vsphere
let disks: string[]

const run = (line: string, flags = vsphere.flags, ...more: string[]) =>
  cluster.keelson('vm', 'import', ...`${line} ${flags} --timeout 4m`.split(' '), ...more)

async function ok(line: string, flags?: string, ...more: string[]) {
  const { code, json, stderr, stdout } = await run(`${line} -o json`, flags, ...more)
  expect(code, stderr + stdout).toBe(0)
  return json()
}

function writeAt(path: string, offsetBytes: number, data: Buffer): void {
  const file = openSync(path, 'r+')
  writeSync(file, data, 0, data.length, offsetBytes)
  closeSync(file)
}

function makeDisk(name: string, sizeBytes: number, ...offsets: number[]): string {
  const path = join(cluster.directory, name)
  writeFileSync(path, '')
  truncateSync(path, sizeBytes)

  for (const offsetBytes of offsets) writeAt(path, offsetBytes, randomBytes(3 * MIB))
  return path
}

function expectCopies(name: string, files: readonly string[]): void {
  for (const [unit, file] of files.entries()) {
    const device = join(cluster.deviceDirectory, `${name}-scsi0-${unit}`)
    execFileSync('qemu-img', ['compare', '-f', 'raw', '-F', 'raw', file, device])
  }
}

describe.skipIf(lacksParts('imports from vSphere', 'vcsim'))('an import from vSphere', () => {
  beforeAll(async () => {
    cluster = await startGuestCluster()
    vsphere = await startVsphere(join(cluster.directory, 'vcenter'))
    disks = [makeDisk('a', 70 * MIB, 0, 63 * MIB), makeDisk('b', 5 * MIB + 1024, 2 * MIB + 1024)]
  })
  afterAll(async () => {
    await vsphere?.[Symbol.asyncDispose]()
    await cluster?.[Symbol.asyncDispose]()
  })
  beforeEach(() => {
    Object.assign(vsphere.proxy.faults, NO_FAULTS)
    vsphere.proxy.calls.length = 0
  })

  it('sends nothing to a server with an unknown certificate, and never shows the password', async () => {
    const unknown = await run('--all', vsphere.flags.replace(/ --fingerprint.*/, ''))
    expect(unknown.stderr).toContain(`--fingerprint ${vsphere.proxy.fingerprint}`)

    const other = await run('--all', vsphere.flags.replace(/..$/, 'XX'))
    expect(other.stderr).toContain('shows another certificate')
    expect(vsphere.proxy.calls).toEqual([])

    const stranger = await run('--all', vsphere.flags.replace('reader', 'eve'))
    expect(stranger.stderr).toContain('refuses the user name or password')
    expect(stranger.stderr).not.toContain(PASSWORD)

    const inAddress = await run('--all', '--from vsphere://reader:secret@127.0.0.1:1')
    expect([inAddress.code, inAddress.stderr.includes('secret')]).toEqual([2, false])
  })

  it('keeps the disks, the UUID that the guest sees and the notes, only reads, and the VM boots', async () => {
    const settings = `<version>vmx-19</version><uuid>42010203-0405-0607-0809-0a0b0c0d0e0f</uuid>
      <annotation>=1+1 &lt;b&gt;</annotation>`

    const id = await vsphere.createVm({ name: 'erp', disks: [cluster.image, ...disks], settings })
    await vsphere.act(id, 'Rename_Task', '<newName>ERP %2f prod</newName>')

    const report = await ok('erp-prod')
    expect(report).toMatchObject({ source: { name: 'ERP / prod' }, verifiedBy: 'unchanged source' })
    expect(report.virtualMachine.spec).toMatchObject({
      smbiosUuid: '03020142-0504-0706-0809-0a0b0c0d0e0f',
      description: '=1+1 <b>',
    })
    expectCopies('erp-prod', [cluster.image, ...disks])
    expect(vsphere.proxy.calls.filter((method) => method.endsWith('_Task'))).toEqual([])

    await cluster.keelson('vm', 'start', 'erp-prod', '--timeout', '4m')

    const { uid } = report.virtualMachine.meta
    const ping = () => cluster.libvirt.virsh('qemu-agent-command', uid, '{"execute":"guest-ping"}')
    await expect.poll(ping, { interval: 2_000 }).toContain('return')
    await cluster.keelson('vm', 'stop', 'erp-prod', '--force')
  })

  it.each([
    ['dropped', { drops: 2 }],
    ['expired', { expiries: 2 }],
    ['exported', { hasRanges: false }],
    ['export-dropped', { hasRanges: false, drops: 2 }],
    ['export-expired', { hasRanges: false, expiries: 1 }],
  ])('is whole with the faults %s', async (name, faults) => {
    await vsphere.createVm({ name, disks })
    Object.assign(vsphere.proxy.faults, faults)
    await ok(name)

    expectCopies(name, disks)
    expect(vsphere.proxy.calls.includes('ExportVm')).toBe('hasRanges' in faults)
    expect(vsphere.proxy.openLeases()).toBe(0)
  })

  it('keeps its lease during an export that outlasts it', async () => {
    await vsphere.createVm({ name: 'slow', disks: disks.slice(0, 1) })
    Object.assign(vsphere.proxy.faults, { hasRanges: false, bytesPerSecond: 0.75 * MIB })
    await ok('slow')

    expectCopies('slow', disks.slice(0, 1))
    expect(vsphere.proxy.calls.filter((method) => method === 'ExportVm')).toHaveLength(1)
  })

  it('resumes an unchanged source, and starts over for one that has run meanwhile', async () => {
    const { faults } = vsphere.proxy
    const id = await vsphere.createVm({ name: 'source', disks })

    async function importHalf(name: string): Promise<void> {
      faults.onDownload = ({ headers }) =>
        headers.range?.includes(`=${64 * MIB}-`) ? 403 : undefined
      expect((await run(`${name} --source source`)).stderr).toMatch(/403.*repeat the command/s)
      faults.onDownload = NO_FAULTS.onDownload
    }

    await importHalf('resumed')
    expect((await run('resumed --source source')).stderr).toContain('resuming after 64 MiB')
    expectCopies('resumed', disks)

    // Only the event of its start tells that this source has changed.
    await importHalf('rerun')
    await vsphere.act(id, 'PowerOnVM_Task')
    await vsphere.act(id, 'PowerOffVM_Task')
    expect((await run('rerun --source source')).stderr).toContain('starts over')
    expectCopies('rerun', disks)
  })

  it('fails if the source has run during the copy, or a second read differs', async () => {
    const { faults } = vsphere.proxy
    const id = await vsphere.createVm({ name: 'started', disks })

    faults.onDownload = async () => {
      faults.onDownload = NO_FAULTS.onDownload
      await vsphere.act(id, 'PowerOnVM_Task')
      return void (await vsphere.act(id, 'PowerOffVM_Task'))
    }

    expect((await run('started')).stderr).toContain('has changed on the source')
    expect((await cluster.keelson('vm', 'start', 'started')).stderr).toContain('being imported')

    // Without ranges, the server names no time of change.
    const twice = await vsphere.createVm({ name: 'reread', disks })
    let downloads = 0
    faults.hasRanges = false

    faults.onDownload = () => {
      if (++downloads === 2) writeAt(vsphere.flatFile(twice, 0), MIB, Buffer.from('new'))
      return undefined
    }

    expect((await run('reread --read-twice')).stderr).toContain('scsi0-0 has changed on the source')
    expect(await ok('reread --read-twice')).toMatchObject({ verifiedBy: 'checksums' })
    expectCopies('reread', [vsphere.flatFile(twice, 0), disks[1]!])
  })

  it('waits for the shutdown of a running VM', async () => {
    const id = await vsphere.createVm({ name: 'running', disks: disks.slice(1) })
    await vsphere.act(id, 'PowerOnVM_Task')
    expect((await run('running')).stderr).toContain('it is running')

    vsphere.proxy.calls.length = 0

    const importing = ok('running --wait-for-shutdown')
    await expect.poll(() => vsphere.proxy.calls.length).toBeGreaterThan(12)
    expect(vsphere.proxy.calls).not.toContain('GET')

    await vsphere.act(id, 'PowerOffVM_Task')
    await importing
    expectCopies('running', disks.slice(1))
  })

  it('plans a single ESXi host, refuses special disks with a remedy, and writes CSV', async () => {
    await using esx = await startVsphere(join(cluster.directory, 'esx'), true)
    const special = [
      diskDevice(1, MIB, '<sharing>sharingMultiWriter</sharing>'),
      diskDevice(2, MIB) + ENCRYPTED,
      diskDevice(3, MIB).replace('FlatVer2', 'RawDiskMappingVer1'),
    ]

    await esx.createVm({ name: '=odd', disks: disks.slice(1), devices: special })
    await esx.act(await esx.createVm({ name: 'web', disks, devices: [NIC] }), 'PowerOnVM_Task')

    const { stdout } = await run('--all --dry-run', esx.flags)
    expect(stdout).toMatch(
      /other VMs can write.*encrypted.*raw device mapping.*--skip-disk scsi0-3/s,
    )
    expect(stdout).toContain("--map-network 'VM Network=NETWORK'")
    expect(stdout).toMatch(/N\+1 reserve: +no; VM "odd" has a disk with one replica/)

    const mapping = ['--map-network', 'VM Network=none']
    const line = '--all --dry-run -o csv --link-speed 100Mbit/s'
    const { stderr, stdout: csv } = await run(line, esx.flags, ...mapping)
    expect(csv, stderr).toContain("odd,'=odd,")
    expect(csv).toMatch(/^web,web,[^,]+,would be imported,e2e,1,201326592,\d+,78644224,7,,/m)

    expect(
      await ok('odd --skip-disk scsi0-1 --skip-disk scsi0-2 --skip-disk scsi0-3', esx.flags),
    ).toMatchObject({ result: 'imported' })
    expectCopies('odd', disks.slice(1))

    const mapped = await run('web --dry-run --wait-for-shutdown --network lo', esx.flags)
    expect(mapped.stdout).toContain(`lo, ${MAC}`)
  })

  it('runs the documented examples', async () => {
    await using site = await startVsphere(join(cluster.directory, 'examples'))
    await site.createVm({ name: 'erp', disks: disks.slice(1) })

    const localize = (line: string) => line.replace(/--from \S+ --password-file \S+/, site.flags)
    const config = join(cluster.directory, 'config.yaml')
    for (const line of await examplesAt('vsphere')) {
      const { stderr, stdout } = (await runExample({ site: 'vsphere', config, localize }, line))!
      expect.soft(stdout, `${line}\n${stderr}`).toContain('would be imported')
    }
  })
})
