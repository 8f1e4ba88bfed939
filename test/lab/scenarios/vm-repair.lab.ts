/** Password reset, rescue mode and reinstall of a real guest with the QEMU guest agent. */
import { execFileSync } from 'node:child_process'
import { copyFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { makeGuestImage } from '../../../agent/src/vms/testing/index.ts'
import { type NamespaceNode, startNamespaceNode } from '../../machines/namespace-node.ts'
import { WAIT_MS } from '../guest-shell.ts'

/** Reports on the disk "report" what has booted, and again when the password changes. */
const WORKLOAD = `#!/bin/sh
echo root:x:0:0::/:/bin/sh >/etc/passwd; echo 'root:*:1::::::' >/etc/shadow
# Debian's busybox has no chpasswd, which the guest agent calls.
cat >/bin/chpasswd <<'END'
#!/bin/sh
IFS=: read -r user password
printf '%s\\n' "$password" "$password" | passwd -a sha256 "$user"
END
chmod +x /bin/chpasswd
out=$(disk report) root=$(disk root)
previous=$(head -c 20 $out | cut -d' ' -f1 | tr -dc a-z)
system=$(sed 's/.*system=//; s/ .*//' /proc/cmdline)
id=$(sed -n 's/.*"instance-id": "\\(.*\\)".*/\\1/p' /seed/meta-data)
mac=$(cat /sys/class/net/eth0/address)
while :; do
  IFS=: read user hash rest </etc/shadow
  [ "$hash" = "$last" ] || echo "$system $previous $id $mac $root $hash" | dd of=$out conv=fsync
  last=$hash; sleep 2
done
`

const FIELDS = ['system', 'previous', 'instanceId', 'mac', 'rootDevice', 'hash'] as const
const PASSWORD = `--pä'ss "w;rd" \\$(x):!`

type Report = Readonly<Record<(typeof FIELDS)[number], string>>

let node: NamespaceNode
let reportDevice: string
let first: Report

const path = (name: string): string => join(node.directory, name)

function reportWith(expected: Partial<Report>): Promise<Report> {
  const dd = ['dd', `if=${reportDevice}`, 'iflag=direct', 'bs=4096', 'count=1', 'status=none']

  const read = (): Report => {
    const block = execFileSync('nsenter', ['--all', `--target=${node.pid}`, ...dd]).toString()
    const words = block.split(/[\n\0]/)[0]!.split(' ')
    const report = Object.fromEntries(FIELDS.map((field, index) => [field, words[index]]))
    expect(report).toMatchObject(expected)
    return report as Report
  }

  return vi.waitFor(read, { timeout: WAIT_MS, interval: 2_000 })
}

/** Each image has its name on the kernel's command line. */
async function createImages(names: readonly string[]): Promise<void> {
  mkdirSync(path('image'))
  const base = makeGuestImage(path('image'))
  const config = readFileSync(path('image/syslinux.cfg'), 'utf8').trimEnd()
  for (const name of names) {
    const file = path(`${name}.img`)
    copyFileSync(base, file)
    writeFileSync(path('syslinux.cfg'), `${config} system=${name}\n`)
    execFileSync('mcopy', ['-o', '-i', file, path('syslinux.cfg'), '::'])
    await node.ask(`image create ${name} --from ${file}`)
  }
}

async function volumes(): Promise<readonly string[]> {
  const list: { meta: { name: string } }[] = (await node.ask('volume list')).volumes
  return list.map(({ meta }) => meta.name).filter((name) => name.startsWith('web-'))
}

beforeAll(async () => {
  node = await startNamespaceNode()
  await createImages(['old', 'new'])
  writeFileSync(path('workload'), WORKLOAD)
  await node.ask('network create lan --subnet 10.7.0.0/24')

  const disks = '--disk 32MiB,name=root --disk 4MiB,name=report'
  await node.ask(
    `vm create web --cpu 1 --memory 128MiB --image old ${disks} --network lan --user-data ${path('workload')}`,
  )
  reportDevice = (await node.ask('volume show web-report')).volume.status.replicas[0].devicePath
  first = await reportWith({
    system: 'old',
    mac: expect.stringMatching(/^(..:){5}..$/),
    rootDevice: '/dev/vda',
  })
})
afterAll(() => node?.[Symbol.asyncDispose]())

it('resets a password in the guest, and explains the failure for an unknown account', async () => {
  writeFileSync(path('password'), `\uFEFF${PASSWORD}\r\n`)
  await node.ask(`vm password set web --user root --password-file ${path('password')}`)

  const { hash } = await reportWith({ hash: expect.stringMatching(/.{13}/) })
  const crypt = ['-e', 'print crypt(<STDIN>, $ARGV[0])', hash]
  expect(execFileSync('perl', crypt, { input: PASSWORD }).toString()).toBe(hash)
  await expect(node.ask('vm password set web --user absent')).rejects.toThrow('account exists')

  for (const log of ['agent.log', 'coordinator.log']) {
    expect(readFileSync(path(log), 'utf8')).not.toContain('w;rd')
  }
})

it('boots a VM into a rescue system with its disks attached, and then into its own system again', async () => {
  await node.ask(`vm rescue enable web --image new --user-data ${path('workload')}`)
  const instanceId = expect.not.stringContaining(first.instanceId)
  await reportWith({ ...first, system: 'new', previous: 'old', instanceId })
  await node.ask('vm rescue disable web --force')
  await reportWith({ ...first, previous: 'new' })
  expect(await volumes()).toEqual(['web-report', 'web-root'])
})

it('reinstalls a VM, and keeps its addresses, disk order and data disk', async () => {
  writeFileSync(path('no-agent'), WORKLOAD.replace('\n', '\nkillall qemu-ga\n'))
  await node.ask(`vm reinstall web --image new --user-data ${path('no-agent')}`)
  await reportWith({ ...first, system: 'new', previous: 'old' })
  expect(await volumes()).toEqual(['web-report', 'web-root-2'])
})

it('says that the reinstalled system has no guest agent', async () => {
  await expect(node.ask('vm password set web --user root')).rejects.toThrow(
    'install and start qemu-guest-agent',
  )
})
