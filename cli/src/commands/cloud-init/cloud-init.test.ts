import { execFileSync } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync, gzipSync } from 'node:zlib'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { cloudInitOf } from './index.ts'

const KEY =
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA ada@laptop'

let directory: string
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'keelson-cloud-init-'))
})
afterAll(() => rm(directory, { recursive: true }))

it('reads SSH key and user data files that were saved with a BOM, with CRLF line endings or as UTF-16', async () => {
  await writeFile(join(directory, 'keys'), `\uFEFF# mine\r\n${KEY}\r\n\r\n  ${KEY}-2\r\n`)
  await writeFile(join(directory, 'data'), '\uFEFF#cloud-config\r\nruncmd: [ls]\r\n', 'utf16le')

  const flags = { sshKey: ['keys'], userData: 'data' }
  const told = await cloudInitOf(directory, flags, { sshKeys: ['first'], userData: 'old' })
  expect(told).toEqual({
    sshKeys: ['first', KEY, `${KEY}-2`],
    userData: '#cloud-config\nruncmd: [ls]\n',
  })
  expect(await cloudInitOf(directory, { sshKey: [], userData: undefined })).toBeUndefined()
})

it.each([
  ['-----BEGIN OPENSSH PRIVATE KEY-----\nsecret\n', 'id is a private key'],
  ['PuTTY-User-Key-File-3: ssh-ed25519\nsecret\n', 'id is a private key'],
  ['# nothing\n', 'id contains no public key'],
])('refuses an SSH key file that contains no public key: %j', async (content, message) => {
  await writeFile(join(directory, 'id'), content)
  const refused = cloudInitOf(directory, { sshKey: ['id'], userData: undefined })
  await expect(refused).rejects.toThrow(message)
  await expect(refused).rejects.not.toThrow('secret')
})

async function keysOf(content: string): Promise<readonly string[] | undefined> {
  await writeFile(join(directory, 'id'), content)
  return (await cloudInitOf(directory, { sshKey: ['id'], userData: undefined }))?.sshKeys
}

async function userDataOf(content: string | Buffer): Promise<string> {
  await writeFile(join(directory, 'data'), content)
  return (await cloudInitOf(directory, { sshKey: [], userData: 'data' }))!.userData
}

it.each([
  ['rsa', '1024', ['RFC4716', 'PKCS8', 'PEM']],
  ['ecdsa', '521', ['RFC4716', 'PKCS8']],
  ['ed25519', '256', ['RFC4716']],
])('reads an %s key in every format that ssh-keygen exports', async (type, bits, formats) => {
  const keygen = (...args: string[]) =>
    execFileSync('ssh-keygen', ['-f', join(directory, type), ...args], { encoding: 'utf8' })

  keygen('-q', '-t', type, '-b', bits, '-N', '', '-C', '')

  const key = keygen('-y').trim()
  const exported = formats.map((format) => keygen('-e', '-m', format))
  const keys = await keysOf([key, ...exported].join('\n'))
  expect(keys?.map((one) => one.split(' ', 2).join(' '))).toEqual([key, ...formats.map(() => key)])
})

it.each([
  [KEY.slice(0, 60), 'the ssh-ed25519 key is truncated'],
  [KEY.replace('ed25519', 'rsa'), 'the key data is not of type ssh-rsa'],
  ['---- BEGIN SSH2 PUBLIC KEY ----\nAAAA', 'the key block is incomplete'],
  ['SHA256:fingerprint', 'expected a public key'],
])('refuses the malformed SSH key %j, and reports its line number', async (broken, problem) => {
  await expect(keysOf(`no-pty\t${KEY}\n\n${broken}\n`)).rejects.toThrow(`id, line 3: ${problem}`)
})

it.each([
  '## template: jinja\n#cloud-config\n{% if v1.distro %}\nfqdn: {{ v1.distro }}\n{% endif %}\n',
  '\n#cloud-config\npackages: [nginx]\n',
  '#cloud-config\npackages: [\nnginx,\ngit\n]\n',
  '#cloud-config\nfinal_message: "two\nlines"\n',
  '#cloud-config\nruncmd: [a]\nruncmd: [b]\n',
  '#cloud-config-archive\n- content: "#!/bin/sh"\n',
  '#cloud-boothook\n#!/bin/sh\ntrue\n',
  '#include-once\nhttps://config.example/web\n',
  '#part-handler\ndef list_types(): return []\n',
  'From nobody\nContent-Type: text/x-shellscript\nMIME-Version: 1.0\n\n#!/bin/sh\n',
])('accepts user data, plain and compressed: %j', async (text) => {
  expect(await userDataOf(text)).toBe(text)
  expect(await userDataOf(gzipSync(text))).toBe(text)
})

it('keeps gzipped user data compressed if the plain text would exceed the size limit', async () => {
  const text = `#!/bin/sh\n${'true\n'.repeat(10_000)}`
  const [, body = ''] = (await userDataOf(gzipSync(text))).split('\n\n')
  expect(gunzipSync(Buffer.from(body, 'base64')).toString()).toBe(text)
  await expect(userDataOf(text)).rejects.toThrow('exceed the limit')
  await expect(userDataOf(gzipSync(text.repeat(30)))).rejects.toThrow('more than 1 MiB')
})

it.each([
  ['users:\n\t- secret\n', 3],
  ['a: 1\npackages: [secret\n', 3],
  ['password: secret: 1\n', 2],
  ['password: "secret\n', 2],
])(
  'reports the line number of the YAML error in the user data %j, without printing the possibly secret content',
  async (body, line) => {
    const refused = userDataOf(`#cloud-config\n${body}`)
    await expect(refused).rejects.toThrow(`data: invalid cloud-config YAML in line ${line}:`)
    await expect(refused).rejects.not.toThrow('secret')
  },
)
