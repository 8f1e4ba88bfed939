/** A warm import from real libvirt, whose guest writes all the while. */
import { execFileSync } from 'node:child_process'
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type SshServer, startSshServer } from '@keelson/shared/testing'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { temporaryDirectory } from '../programs/index.ts'
import { type GuestCluster, startGuestCluster } from './host.ts'

const MIB = 2 ** 20
const KEELSON = join(import.meta.dirname, '../../keelson')

let cluster: GuestCluster
let sshd: SshServer
let source: Awaited<ReturnType<typeof temporaryDirectory>>

const path = (name: string): string => join(source.path, name)
const qemu = (line: string): string =>
  execFileSync('sh', ['-ec', line], { cwd: path('') }).toString()

const counter = (): number =>
  Number.parseInt(qemu('qemu-img dd -U bs=512 count=1 if=data of=count; cat count'), 10)

function run(name: string, ...flags: string[]) {
  const login = ['--identity-file', sshd.keyFile, '--host-key', sshd.fingerprint]
  const from = ['--from', `ssh://root@127.0.0.1:${sshd.address.port}`, ...login, '--source', 'old']
  const words = ['vm', 'import', name, ...from, ...flags, '-o', 'json', '--timeout', '4m']
  const env = { KEELSON_CONFIG: join(cluster.directory, 'config.yaml') }
  return cluster.run(
    '/bin/sh',
    ['-c', 'echo $$ >"$0"; exec "$@"', path('pid'), KEELSON, ...words],
    env,
  )
}

async function startSource(): Promise<void> {
  const before = counter() || 0
  cluster.libvirt.virsh('start', 'old')
  await expect.poll(counter, { interval: 1_000 }).toBeGreaterThan(before)
}

function expectCopies(name: string): void {
  qemu(`qemu-img compare -f qcow2 -F raw root ${cluster.deviceDirectory}/${name}-vda
    qemu-img compare -f qcow2 -F raw data ${cluster.deviceDirectory}/${name}-vdb`)
}

/** Kills the command at the source's first conversion, then at its second, until it succeeds. */
async function runWithKills(name: string, ...flags: string[]) {
  for (let step = 1; ; step++) {
    writeFileSync(path('steps'), '')
    writeFileSync(path('kill-at'), String(step))

    const ran = await run(name, ...flags)
    rmSync(path('kill-at'))
    if (ran.code === 0) return { kills: step - 1, report: ran.json() }

    expect(ran.stderr).not.toContain('error:')
    expect((await cluster.keelson('vm', 'start', name)).stderr).toContain('it is being imported')
  }
}

beforeAll(async () => {
  cluster = await startGuestCluster()

  // The source's QEMU has a user of its own.
  source = await temporaryDirectory()
  chmodSync(source.path, 0o755)
  mkdirSync(path('bin'))

  const scripts = {
    virsh: `shift 4; exec /usr/bin/virsh --quiet --readonly --connect '${cluster.libvirt.uri}' "$@"`,
    'qemu-img': `if [ $1 = convert ] && [ -e ~/kill-at ]; then
        echo >>~/steps
        [ $(wc -l <~/steps) -lt $(cat ~/kill-at) ] || kill -KILL $(cat ~/pid)
      fi
      exec /usr/bin/qemu-img "$@"`,
  }

  for (const [name, script] of Object.entries(scripts)) {
    writeFileSync(path(`bin/${name}`), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  }

  sshd = await startSshServer(`SetEnv HOME=${path('')} PATH=${path('bin')}:/usr/bin:/bin`)
  qemu(`qemu-img convert -O qcow2 ${cluster.image} root
    qemu-img create -q -f qcow2 data 130M
    qemu-io -c 'write -P 5 1M 20M' -c 'write -P 6 100M 30M' data`)

  const disk = (name: string, target: string) => `<disk type='file'><driver type='qcow2'/>
    <source file='${path(name)}'/><target dev='${target}' bus='virtio'/><serial>${name}</serial></disk>`

  cluster.libvirt.define(`<domain type='qemu'><name>old</name><memory unit='MiB'>192</memory>
    <os><type machine='q35'>hvm</type></os><features><acpi/></features>
    <devices>${disk('root', 'vda')}${disk('data', 'vdb')}<serial type='null'/></devices></domain>`)
})
afterAll(async () => {
  await sshd?.stop()
  await cluster?.[Symbol.asyncDispose]()
  await source?.[Symbol.asyncDispose]()
})

it('equals the stopped source although it is killed at each step, and sends about what has changed', async () => {
  await startSource()

  const warm = await runWithKills('web', '--warm')
  expect([warm.kills > 2, warm.report.result]).toEqual([true, 'waiting for the cutover'])
  expect((await run('web')).stderr).toContain('it is running')
  await expect
    .poll(async () => (await cluster.keelson('operation', 'list')).stdout)
    .toContain('waiting for the cutover')

  // A second VM has the same warm pass, and shows what one cutover sends.
  expect((await run('twin', '--warm', '--new-uuid')).code).toBe(0)

  const copied = counter()
  await expect.poll(counter).toBeGreaterThan(copied)
  cluster.libvirt.virsh('destroy', 'old')
  qemu(`qemu-io -c 'write -P 9 70M 4k' -c 'discard 101M 2M' data`)

  const { sentBytes, verifiedBy } = (await run('twin', '--new-uuid')).json()
  expect([Number(sentBytes) < MIB, verifiedBy]).toEqual([true, 'checksums'])
  expectCopies('twin')

  const last = await runWithKills('web')
  expect([last.kills > 2, last.report.result]).toEqual([true, 'imported'])
  expectCopies('web')
})

it('one command copies, waits for the shutdown and ends the import', async () => {
  await startSource()

  const importing = run('once', '--warm', '--wait-for-shutdown', '--new-uuid')
  await expect
    .poll(async () => (await cluster.keelson('operation', 'list')).stdout)
    .toMatch(/once.*waiting for the cutover/)

  cluster.libvirt.virsh('destroy', 'old')
  expect((await importing).json()).toMatchObject({ result: 'imported' })
  expectCopies('once')
})
