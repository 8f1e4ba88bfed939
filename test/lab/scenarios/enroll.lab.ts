/**
 * The life of a server in a cluster, from a bare Debian with sshd to a bare Debian again. It looks
 * like a Dell R660, and is reached as any server: over ssh. What changes in it is noticed.
 */
import { execFile } from 'node:child_process'
import { appendFile, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type LabCluster, startLabCluster } from '../cluster.ts'
import {
  type DiskSpec,
  GiB,
  type Lab,
  type LabHost,
  R660_DISKS,
  R660_MEMORY_MIB,
  r660Shape,
  startLab,
} from '../index.ts'
import { itInFull } from './in-full.ts'

const AGENT = '/opt/keelson-agent/keelson-agent'

/** What such a server should be; less memory keeps new work away. */
const PROFILE = `
apiVersion: keelson.dev/v1alpha1
kind: HardwareProfile
metadata: { name: lab-r660 }
spec:
  match: { system.product: PowerEdge R660 }
  disks: { flash: { transport: NVME } }
  links: { bonded: { driver: "virtio*" } }
  expect:
    cpu.sockets: 2
    disks.flash.count: 1
    links.bonded.count: { min: 2 }
    memory.installedBytes: { is: ${R660_MEMORY_MIB}MiB, severity: block }
`

/**
 * Two disks whose maker gave them one world-wide id, which begins with the number of a real one.
 */
const TWINS: readonly DiskSpec[] = ['twin1', 'twin2'].map((name) => ({
  name,
  bus: 'scsi',
  sizeBytes: GiB,
  identity: { serial: name.toUpperCase(), wwn: 0x5000c500aa000000 },
}))

describe('a freshly installed server', () => {
  let lab: Lab
  let cluster: LabCluster
  let host: LabHost
  let login: string[]
  const file = (name: string) => join(lab.directory, name)
  const pid = () => host.ok('systemctl show -P MainPID keelson-agent')

  const enroll = (...more: string[]) => {
    const url = `ssh://root@127.0.0.1:${host.portTo(22)}`
    const server = ['--coordinator', cluster.address]
    return cluster.run('node', 'add', '--agent-only', url, ...server, ...login, ...more)
  }

  /** Ports of a switch at the two ends of the bond, until the host shows what it should. */
  const cabled = async (ports: readonly string[], shows: RegExp) => {
    await expect
      .poll(async () => {
        for (const [index, port] of ports.entries()) {
          lab.announce(`eth${index}`, { system: 'tor-a', port })
        }

        return (await cluster.run('node', 'hardware', 'show', 'n1', '--section', 'nics')).stdout
      })
      .toMatch(shows)
  }

  const changes = async () =>
    (await cluster.run('node', 'hardware', 'show', 'n1', '--history')).stdout

  beforeAll(async () => {
    lab = await startLab({
      name: 'enroll',
      hosts: 1,
      image: 'server',
      openPorts: [22],
      shape: r660Shape,
      disks: R660_DISKS,
      memoryMiB: R660_MEMORY_MIB,
    })
    host = lab.host('n1')
    cluster = await startLabCluster(lab, { joining: false })
    await promisify(execFile)('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', file('key')])
    await host.write('/root/.ssh/authorized_keys', await readFile(file('key.pub')))

    const shown = await host.ok('ssh-keygen -lf /etc/ssh/ssh_host_ed25519_key.pub')
    login = ['--identity-file', file('key'), '--host-key', shown.split(' ')[1] ?? '']
    await host.ok('systemctl unmask lldpd && systemctl start lldpd')
    await writeFile(file('profile.yaml'), PROFILE)
    await cluster.ask('profile', 'create', file('profile.yaml'))
  })
  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]()
    await lab?.[Symbol.asyncDispose]()
  })

  it('is checked but not changed by a dry run', async () => {
    const { code, stdout, stderr } = await enroll('--dry-run')
    expect([code, stderr]).toEqual([0, ''])
    expect(stdout).toMatch(/agent +ok +none yet/)
    expect(stdout).toMatch(/tools +warning +missing: restic; use --install-packages/)
    expect(await host.ok('ls /opt /etc/keelson 2>/dev/null || true')).not.toContain('keelson')
  })

  it('enrolls as a node, and conforms to its hardware profile', async () => {
    const label = ['--label', 'topology.kubernetes.io/rack=a']
    const { code, stdout, stderr } = await enroll('--profile', 'lab-r660', ...label)
    expect([code, stderr]).toEqual([0, expect.stringContaining('conforms to profile lab-r660')])
    expect(stdout).toMatch(/^n1 +Online +yes +a /m)
    expect(await host.ok('ls /etc/keelson')).toBe('agent.env')
    await cluster.untilDisksAreKnown('n1')
    await expect
      .poll(async () => (await cluster.run('node', 'show', 'n1')).stdout)
      .toMatch(/Conformant +True/)
  })

  it('reports its hardware inventory', async () => {
    const { hardware } = await cluster.ask('node', 'hardware', 'show', 'n1')
    const section = (name: string) =>
      hardware.sections.find((each: { meta: { name: string } }) => each.meta.name === name)

    expect(section('system')).toMatchObject({ system: { product: 'PowerEdge R660' } })
    expect(section('numa').numa.nodes).toHaveLength(2)

    const disks = section('disks').disks.disks
    for (const { identity } of R660_DISKS) {
      expect(disks.map((disk: { serial?: string }) => disk.serial)).toContain(identity?.serial)
    }

    const links = section('nics').nics.links as { name: string; bond?: { slaves: string[] } }[]
    expect(links.find(({ name }) => name === 'bond0')?.bond?.slaves).toHaveLength(2)
    await expect
      .poll(
        async () =>
          (await cluster.run('node', 'hardware', 'show', 'n1', '--section', 'bmc')).stdout,
      )
      .toMatch(/IPMI/i)
  })

  it('reports the switch ports that it is cabled to, and notices swapped cables', async () => {
    await cabled(['Ethernet1', 'Ethernet2'], /Ethernet1[\s\S]*Ethernet2/)
    await cabled(['Ethernet2', 'Ethernet1'], /Ethernet2[\s\S]*Ethernet1/)
    expect(await changes()).toMatch(/Ethernet1.*→.*Ethernet2/)
  })

  it('is unchanged by a repeated enrollment', async () => {
    const before = await pid()
    const { code, stderr } = await enroll()
    expect([code, stderr]).toEqual([0, expect.stringContaining('nothing to do')])
    expect(await pid()).toBe(before)
  })

  it('gets a pool in a directory, and a volume there', async () => {
    await cluster.ask(
      'pool',
      'create',
      'local',
      '--node',
      'n1',
      '--kind',
      'FILE_THIN',
      '--path',
      '/var/lib/pool',
      '--timeout',
      '5m',
    )
    await cluster.ask('volume', 'create', 'data', '--size', '64MiB', '--timeout', '5m')
    expect(await host.ok('blockdev --getsize64 /run/keelson/volumes/data')).toBe(`${64 * 2 ** 20}`)
  })

  itInFull(
    'keeps its volumes through an upgrade, and keeps the old agent if the new one fails',
    async () => {
      // The same program with another checksum.
      await promisify(execFile)(join(import.meta.dirname, '../../../deploy/pack-agent'), [
        file('agent'),
      ])
      await appendFile(file('agent'), '\n')

      const good = await cluster.run('node', 'upgrade', 'n1', '--agent', file('agent'), ...login)
      expect([good.code, good.stderr]).toEqual([0, expect.stringContaining('1 volumes ready')])

      const digest = await host.ok(`sha256sum ${AGENT}`)

      await writeFile(file('broken'), '#!/bin/sh\n[ "$1" = --version ]\n')

      const bad = await cluster.run(
        'node',
        'upgrade',
        'n1',
        '--agent',
        file('broken'),
        '--timeout',
        '30s',
        ...login,
      )

      expect([bad.code, bad.stderr]).toEqual([
        6,
        expect.stringContaining('node/n1 failed, and was rolled back'),
      ])
      expect(await host.ok(`sha256sum ${AGENT}`)).toBe(digest)
    },
  )

  it('refuses new volumes in a pool within 20 seconds after its disk is pulled', async () => {
    const serial = 'S5G0NE0R400001'
    // A restarted agent probes the disks in the background.
    await cluster.untilDisksAreKnown('n1')
    await cluster.ask(
      'pool',
      'create',
      'fast',
      '--node',
      'n1',
      '--kind',
      'LVM',
      '--disks',
      serial,
      '--timeout',
      '5m',
    )
    await host.yankDisk('sas')

    const create = ['volume', 'create', 'late', '--pool', 'fast', '--size', '64MiB', '--dry-run']
    await expect
      .poll(async () => (await cluster.run(...create)).code, { timeout: 20_000, interval: 1_000 })
      .toBe(3)

    const disks = ['node', 'hardware', 'show', 'n1', '--section', 'disks']

    // The pool may have been missed before the disk was.
    await expect.poll(async () => (await cluster.run(...disks)).stdout).not.toContain(serial)
    await cluster.ask('pool', 'delete', 'n1/fast', '--lost')
  })

  it('has its pool on the new disk after a disk replacement', async () => {
    const [old, fresh] = ['OLD0001', 'NEW0001'].map(
      (serial): DiskSpec => ({
        name: serial.toLowerCase(),
        bus: 'scsi',
        sizeBytes: 4 * GiB,
        identity: { serial },
      }),
    )

    await host.plugDisk(old!)

    const shown = async () => (await cluster.run('disk', 'list', '--node', 'n1')).stdout
    await expect.poll(shown).toMatch(/FREE.* OLD0001/)
    await cluster.ask(
      'pool',
      'create',
      'bulk',
      '--node',
      'n1',
      '--kind',
      'LVM_THIN',
      '--timeout',
      '5m',
      '--disks',
      'OLD0001',
    )

    const replacing = cluster.run('disk', 'replace', 'n1/OLD0001', '--yes')
    await host.waitFor('! vgs keelson-bulk')
    await host.yankDisk('old0001')
    await host.plugDisk(fresh!)

    const { code, stdout } = await replacing
    expect([code, stdout]).toEqual([0, expect.stringMatching(/^bulk +n1 +LVM_THIN +Ready/m)])
  })

  it('grows a pool by wiping and adding a used disk', async () => {
    const serial = 'S64HNE0R500123'

    const sizeOf = async () => {
      const { storagePool } = await cluster.ask('pool', 'show', 'n1/bulk')
      return Number(storagePool.status.totalBytes)
    }

    const before = await sizeOf()
    await host.ok(`mkfs.ext4 -q ${host.disk('nvme')} && udevadm settle`)

    const disk = async () => (await cluster.run('disk', 'show', `n1/${serial}`)).stdout
    await expect.poll(disk).toMatch(/Contents: +ext4/)

    const refused = await cluster.run('disk', 'add', `n1/${serial}`, '--pool', 'bulk')
    expect(refused.stderr).toContain('keelson disk wipe n1/nvme0n1')
    await cluster.ask('disk', 'wipe', 'n1/nvme0n1', '--yes', '--timeout', '2m')
    await expect.poll(disk).toMatch(/Usage: +FREE/)
    await cluster.ask('disk', 'add', 'n1/nvme0n1', '--pool', 'bulk')
    await expect.poll(sizeOf).toBeGreaterThan(before * 1.5)
  })

  it('reports two disks with the same WWID', async () => {
    for (const disk of TWINS) await host.plugDisk(disk)
    await expect
      .poll(
        async () =>
          (await cluster.run('node', 'hardware', 'show', 'n1', '--section', 'disks')).stdout,
      )
      .toMatch(/wwid: .*is also on/)
  })

  it('is reported and blocked for placement after it reboots with less memory', async () => {
    host.setMemory(R660_MEMORY_MIB / 2)
    await host.reboot()
    await expect.poll(changes).toMatch(/memory.*2 GiB.*→.*1 GiB/)
    await expect
      .poll(async () => (await cluster.run('node', 'show', 'n1')).stdout)
      .toMatch(/Conformant +False.*Blocked/)
  })

  it('cannot be unenrolled while it has volumes, and has no Keelson files left once it is unenrolled', async () => {
    const refused = await cluster.run('node', 'unenroll', 'n1', ...login)
    expect([refused.code, refused.stderr]).toEqual([
      6,
      expect.stringContaining('n1 has 1 volumes, 0 VMs, 2 pools'),
    ])
    await cluster.ask('volume', 'delete', 'data', '--timeout', '5m')

    for (const pool of ['local', 'bulk']) {
      await cluster.ask('pool', 'delete', pool, '--timeout', '5m')
    }

    const left = await cluster.run('node', 'unenroll', 'n1', ...login)
    expect([left.code, left.stdout]).toEqual([0, 'node/n1 removed; its agent is uninstalled\n'])
    expect((await cluster.ask('node', 'list')).nodes).toEqual([])

    const files = "find / -xdev -iname '*keelson*' -not -path '/proc/*' -not -path '/tmp/*'"
    expect(await host.ok(files)).toBe('')
    expect((await host.sh('systemctl list-unit-files "keelson*" --no-legend')).stdout).toBe('')
  })
})
