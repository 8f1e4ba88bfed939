import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { cloudInitOf } from './index.ts'

const KEY = 'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI ada@laptop'
let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-cloud-init-'))
})
afterAll(() => rm(directory, { recursive: true }))

it('reads keys and user data in whatever form they were saved', async () => {
  await writeFile(join(directory, 'keys'), `\uFEFF# mine\r\n${KEY}\r\n\r\n  ${KEY}-2\r\n`)
  await writeFile(join(directory, 'data'), '\uFEFF#cloud-config\r\nruncmd: [ls]\r\n', 'utf16le')
  const flags = { sshKey: ['keys'], userData: 'data' }
  const told = await cloudInitOf(directory, flags, { sshKeys: ['first'], userData: 'old' })
  expect(told).toEqual({
    ...{ sshKeys: ['first', KEY, `${KEY}-2`], userData: '#cloud-config\nruncmd: [ls]\n' },
  })
  expect(await cloudInitOf(directory, { sshKey: [], userData: undefined })).toBeUndefined()
})

it.each([
  ['-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n', 'id is a private key'],
  ['PuTTY-User-Key-File-3: ssh-ed25519\nsecret\n', 'id is a private key'],
  ['# nothing\n', 'id contains no SSH key'],
])('refuses what is no public key: %j', async (content, message) => {
  await writeFile(join(directory, 'id'), content)
  const refused = cloudInitOf(directory, { sshKey: ['id'], userData: undefined })
  await expect(refused).rejects.toThrow(message)
  await expect(refused).rejects.not.toThrow('secret')
})
