import { mkdtemp, readdir, readlink, rm, symlink } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { BATCH_FILE } from './config-files.ts'
import { repairConfigLinks } from './config-links.ts'

it("repoints drbdadm's symlinks from the shared batch file to the resource's own file, and leaves other symlinks alone", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'keelson-drbd-'))
  onTestFinished(() => rm(directory, { recursive: true }))
  await symlink(`/state/${BATCH_FILE}`, join(directory, 'drbd-minor-1000.conf'))
  await symlink('/etc/drbd.conf', join(directory, 'drbd-minor-1001.conf'))
  await symlink(`/state/${BATCH_FILE}`, join(directory, 'drbd-resource-data.conf'))

  const files = { pathOf: (name: string): string => `/state/${name}.conf` }
  await repairConfigLinks(files, { name: 'data', minor: 1000 }, directory)
  await repairConfigLinks(files, { name: 'logs', minor: 1001 }, directory)

  const links = (await readdir(directory)).sort()
  const targets = await Promise.all(links.map((link) => readlink(join(directory, link))))
  expect(targets).toEqual(['/state/data.conf', '/etc/drbd.conf', '/state/data.conf'])
})
