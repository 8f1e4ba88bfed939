/** Single files from backups, with the real programs, restic and libguestfs. */
import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { globSync, statSync } from 'node:fs'
import { mkdir, open, readdir, readFile, rename, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { startBrowser } from '../console/browser.ts'
import { signIn, visibleText } from '../console/user.ts'
import { poolDirectory, startEndToEnd } from '../e2e/cluster.ts'
import { askerOf } from './life.ts'

const MIB = 2 ** 20
const CONTENT = {
  root: randomBytes(5 * MIB + 17),
  lvm: randomBytes(3 * MIB),
  ntfs: randomBytes(MIB),
}

/** As the guest has them, and as they are listed. */
const NAMES: readonly (readonly [Buffer, string])[] = [
  [Buffer.from('"; !touch pwned #'), '"; !touch pwned #'],
  [Buffer.from('<img src=x>'), '<img src=x>'],
  [Buffer.from('back\\slash'), 'back\\x5cslash'],
  [Buffer.from('esc\x1b[2J\nline'), 'esc\\x1b[2J\\x0aline'],
  [Buffer.from('grüße\u202e'), 'grüße\\xe2\\x80\\xae'],
  [Buffer.from('latin\xe9', 'latin1'), 'latin\\xe9'],
]

/** A root on ext4, /srv on XFS in LVM across both disks, NTFS, and the signature of LUKS. */
const LAYOUT = `
  run
  part-init /dev/sda mbr
  part-add /dev/sda p 2048 206847
  part-add /dev/sda p 206848 -2048
  part-init /dev/sdb mbr
  part-add /dev/sdb p 2048 411647
  part-add /dev/sdb p 411648 604159
  part-add /dev/sdb p 604160 -2048
  pvcreate /dev/sda2
  pvcreate /dev/sdb1
  vgcreate vg "/dev/sda2 /dev/sdb1"
  lvcreate srv vg 320
  mkfs ext4 /dev/sda1
  mkfs xfs /dev/vg/srv
  mkfs ntfs /dev/sdb2
  pwrite-device /dev/sdb3 "LUKS\\xba\\xbe" 0
  pwrite-device /dev/sdb3 "\\x01" 7
  mount /dev/sdb2 /
  upload ntfs.bin /Report.docx
  umount-all
  mount /dev/sda1 /
  tar-in tree.tar /
  mount /dev/vg/srv /srv
  upload lvm.bin /srv/data.bin
  mkfifo 0644 /srv/pipe`

let cluster: Awaited<ReturnType<typeof startEndToEnd>>
let ask: ReturnType<typeof askerOf>

const path = (...names: string[]): string => join(cluster.directory, ...names)
const file = (...args: string[]) => cluster.keelson('backup', 'file', ...args)

async function list(...args: string[]) {
  const { code, stderr, stdout } = await file('list', ...args, '-o', 'json')
  expect(code, stderr).toBe(0)
  return JSON.parse(stdout)
}

async function get(...args: string[]): Promise<Buffer> {
  const { code, stderr } = await file('get', ...args, '--output-file', path('out'), '--force')
  expect(code, stderr).toBe(0)
  return readFile(path('out'))
}

async function writeTree(): Promise<void> {
  for (const directory of ['bin', 'etc', 'many', 'odd', 'srv']) {
    await mkdir(path('tree', directory), { recursive: true })
  }

  await writeFile(path('tree/etc/fstab'), '/dev/sda1 / ext4 rw 0 1\n/dev/vg/srv /srv xfs rw 0 2\n')
  await writeFile(path('tree/etc/debian_version'), '13.0\n')
  await writeFile(path('tree/etc/note'), 'written on Monday')
  await writeFile(path('tree/etc/empty'), '')
  await writeFile(path('tree/root.bin'), CONTENT.root)
  await symlink('/etc', path('tree/config'))

  for (let index = 0; index < 205; index++) await writeFile(path('tree/many', String(index)), '')

  for (const [name] of NAMES) {
    await writeFile(Buffer.concat([Buffer.from(path('tree/odd/')), name]), name)
  }

  execFileSync('tar', ['-C', path('tree'), '-cf', path('tree.tar'), '.'])
  await writeFile(path('lvm.bin'), CONTENT.lvm)
  await writeFile(path('ntfs.bin'), CONTENT.ntfs)
}

async function replaceOnDisk(device: string, old: string, replacement: string): Promise<void> {
  await using disk = await open(device, 'r+')
  const { buffer } = await disk.read(Buffer.alloc(101 * MIB), 0, 101 * MIB, 0)
  await disk.write(replacement, buffer.indexOf(old))
  await disk.sync()
}

beforeAll(async () => {
  execFileSync(process.execPath, ['console/build.ts'])
  cluster = await startEndToEnd()
  ask = askerOf((...args) => cluster.keelson(...args, '--timeout', '4m'))

  const pool = await poolDirectory(cluster, 'pool')
  await ask(`pool create main --node ${cluster.node} --kind FILE_THIN --path ${pool}`)
  await ask(`backup-target create nas --location ${path('nas')} --save-key ${path('key')}`)
  await ask('tenant create shop')

  const devices: string[] = []
  for (const name of ['root', 'data']) {
    const { volume } = await ask(`volume create ${name} --size 300MiB --tenant shop`)
    devices.push(volume.status.replicas[0].devicePath)
  }

  await writeTree()
  execFileSync('guestfish', ['--format=raw', ...devices.flatMap((device) => ['-a', device])], {
    cwd: cluster.directory,
    input: LAYOUT,
    env: { ...process.env, LIBGUESTFS_BACKEND: 'direct', LIBGUESTFS_BACKEND_SETTINGS: 'force_tcg' },
  })

  await ask(
    'vm create web --cpu 1 --memory 128MiB --volume root --volume data --halted --tenant shop',
  )
  await ask('backup create monday --vm web')
  await replaceOnDisk(devices[0]!, 'written on Monday', 'written on Friday')
  await ask('backup create friday --vm web')
})

afterAll(() => cluster?.[Symbol.asyncDispose]())

it("lists the file systems, and gives each one's files as they were at that backup", async () => {
  expect((await list('monday')).filesystems).toMatchObject([
    { name: 'root:1', type: 'ext4', mountPoint: '/', isReadable: true },
    { name: 'data:2', type: 'ntfs', isReadable: true },
    { name: 'data:3', type: 'LUKS' },
    { name: 'vg/srv', type: 'xfs', mountPoint: '/srv', isReadable: true },
  ])

  expect(String(await get('monday', '/etc/note'))).toBe('written on Monday')
  expect(await get('monday', '/etc/empty')).toHaveLength(0)
  expect(CONTENT.root.equals(await get('monday', '/root.bin'))).toBe(true)
  expect(CONTENT.lvm.equals(await get('monday', '/srv/data.bin'))).toBe(true)
  expect(CONTENT.ntfs.equals(await get('monday', 'Report.docx', '--filesystem', 'data:2'))).toBe(
    true,
  )
  expect((await list('monday', '/many')).files).toHaveLength(205)
})

it("a guest's names stay text, and each names its own file", async () => {
  const { files } = await list('monday', '/odd')
  expect(files.map(({ name }: { name: string }) => name)).toEqual(NAMES.map(([, shown]) => shown))
  expect((await file('list', 'monday', '/odd')).stdout).not.toContain('\x1b')

  for (const [name, shown] of NAMES) expect(await get('monday', `/odd/${shown}`)).toEqual(name)
})

it("downloads a directory as an archive, and follows a link within the guest's tree", async () => {
  const input = await get('monday', '/config')
  expect(String(execFileSync('tar', ['-xO', './note'], { input }))).toBe('written on Monday')
})

it.each([
  [['/etc/missing'], 'the backup has no /etc/missing'],
  [['/srv/pipe'], 'neither a file nor a directory'],
  [['/', '--filesystem', 'data:3'], 'data:3 is LUKS'],
  [['/', '--filesystem', 'other'], 'root:1, data:2, vg/srv'],
  [[`/${'a/'.repeat(1_000)}`], 'at most 1900 bytes'],
])('refuses %j with its cause, and leaves no file', async (args, cause) => {
  const { code, stderr } = await file('get', 'monday', ...args, '--output-file', path('refused'))
  expect([code > 0, stderr]).toEqual([true, expect.stringContaining(cause)])
  expect(globSync(path('refused*'))).toEqual([])
})

it("runs the VM as an unprivileged user without the node's network, and audits each download", async () => {
  const pid = execFileSync('pgrep', ['-nf', 'qemu.*/tmp/appliance']).toString().trim()
  expect(await readFile(`/proc/${pid}/status`, 'utf8')).toMatch(/^Uid:\s+65520\b.*^CapEff:\s+0+$/ms)
  expect(await readFile(`/proc/${pid}/net/route`, 'utf8')).not.toMatch(/\n./)

  const { entries } = await ask('audit list --method DownloadBackupFile')
  expect(entries).toContainEqual(
    expect.objectContaining({ parameters: expect.stringContaining('path="/root.bin"') }),
  )
})

it('refuses another tenant and a viewer', async () => {
  await ask('tenant create rival')

  for (const flags of ['--tenant rival --role admin', '--tenant shop --role viewer']) {
    const { token } = await ask(`cluster token create --user eve ${flags}`)
    const { code, stderr } = await file('list', 'shop/monday', '/etc', '--token', token)
    expect([code > 0, stderr]).toEqual([
      true,
      expect.stringMatching(/does not exist|may not|denied|role/),
    ])
  }
})

it('the console lists and downloads files', async () => {
  const browser = await startBrowser()
  try {
    const { token } = await ask('cluster token create --user ada --tenant shop --role admin')
    const user = await signIn(browser, (await ask('console')).url, token)
    const { dialog, page } = user
    await user.visit('backups/monday')
    await page.getByRole('button', { name: 'Browse files' }).click()
    await dialog.getByRole('button', { name: 'odd/', exact: true }).click()
    await expect.poll(() => visibleText(dialog)).toContain('<img src=x>')
    await user.audit('backup-files')

    await dialog.getByRole('button', { name: '/', exact: true }).click()
    const downloaded = page.waitForEvent('download')
    await dialog.getByRole('button', { name: 'Download root.bin' }).click()
    expect(CONTENT.root.equals(await readFile(await (await downloaded).path()))).toBe(true)
    expect(user.errors).toEqual([])
  } finally {
    await browser.close()
  }
})

it("another backup of the tenant takes the first one's place, and names a pack that is missing", async () => {
  expect(String(await get('friday', '/etc/note'))).toBe('written on Friday')

  const { operations } = await ask('operation list --where phase=Running')
  expect(operations).toMatchObject([{ subject: expect.stringContaining('friday') }])

  // The reader has not fetched this file yet.
  const packs = globSync(path('nas/vm-*/data/*/*')).filter((pack) => statSync(pack).size > MIB)
  for (const pack of packs) await rename(pack, `${pack}.away`)

  const { code, stderr } = await file('get', 'friday', '/root.bin', '--output-file', path('lost'))
  expect([code > 0, stderr]).toEqual([true, expect.stringContaining('missing or corrupt')])
  expect(globSync(path('lost*'))).toEqual([])

  for (const pack of packs) await rename(`${pack}.away`, pack)
  expect(CONTENT.root.equals(await get('friday', '/root.bin'))).toBe(true)
})

it('a killed agent leaves no process or socket, and its successor opens the backup again', async () => {
  const leftovers = (): string =>
    execFileSync('sh', ['-c', 'pgrep -af "/tmp/applianc[e]|read-backu[p]$" || true']).toString()

  const sockets = async (): Promise<string[]> =>
    (await readdir(path('agent/backups'))).filter((name) => name.endsWith('.nbd'))

  await cluster.agent.stop('SIGKILL')
  await expect.poll(leftovers).toBe('')

  cluster.agent = cluster.startAgent()
  await expect.poll(async () => (await file('list', 'friday', '/etc')).stdout).toContain('note')
  expect(await sockets()).toHaveLength(1)

  const { operations } = await ask('operation list --where phase=Running')
  await ask(`operation cancel ${operations[0].meta.name}`)
  await expect.poll(sockets).toEqual([])
  await expect.poll(leftovers).toBe('')
})

it('restores one disk as a further disk of the VM', async () => {
  await ask('backup restore monday --disk root --name old-root --attach web')

  const { spec } = (await ask('vm show web')).virtualMachine
  expect(spec.disks.map(({ name }: { name: string }) => name)).toEqual(['root', 'data', 'old-root'])
})

it('1 MiB from a full disk of 4 GiB reads less than 2% of it', async () => {
  const { volume } = await ask('volume create full --size 4GiB')
  const script = `mkdir big; cd big
    for n in $(seq 37); do head -c 100M /dev/urandom >$n; done
    cp ../ntfs.bin wanted
    mkfs.ext4 -q -m 0 -d . ${volume.status.replicas[0].devicePath}
    rm -r ../big`

  execFileSync('sh', ['-ec', script], { cwd: cluster.directory })
  await ask('backup create full --volume full')
  expect(CONTENT.ntfs.equals(await get('full', '/wanted'))).toBe(true)

  // This also counts the reader's own program.
  const pid = execFileSync('pgrep', ['-nf', 'read-backu[p]$']).toString().trim()
  const [, readBytes] = /^rchar: (\d+)/.exec(await readFile(`/proc/${pid}/io`, 'utf8'))!
  expect(Number(readBytes)).toBeGreaterThan(MIB)
  expect(Number(readBytes)).toBeLessThan(0.02 * 4096 * MIB)
})
