import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createMigrationCredentials } from '@keelson/shared/pki'
import { beforeEach, expect, it } from 'vitest'
import { openTlsDirectory } from './tls-directory.ts'

const { client, server } = await createMigrationCredentials()
let root: string
const path = (name = ''): string => join(root, 'etc/pki/qemu', name)
const configure = (text: string): void => writeFileSync(join(root, 'etc/libvirt/qemu.conf'), text)

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'keelson-tls-'))

  for (const name of ['etc/libvirt', 'var/lib/libvirt/qemu']) {
    mkdirSync(join(root, name), { recursive: true })
  }

  configure('#migrate_tls_x509_verify = 0\n')
  return () => rmSync(root, { recursive: true })
})

it('leases the TLS directory to one migration at a time, and ignores a repeated release', async () => {
  const directory = openTlsDirectory(root)
  const first = directory.lease()
  await first.install('server', server)
  expect(() => directory.lease()).toThrow('another migration is still starting')
  await first.release()
  expect(readdirSync(path())).toEqual([])
  await directory.lease().install('client', client)
  await first.release()
  expect(statSync(path('client-key.pem')).mode & 0o777).toBe(0o400)
  expect(() => directory.lease()).toThrow('another migration is still starting')
})

it('installing migration certificates replaces the certificate files that a killed agent left behind', async () => {
  await openTlsDirectory(root).lease().install('server', server)
  writeFileSync(path('client-key.pem'), '')
  await openTlsDirectory(root).lease().install('client', client)
  expect(readdirSync(path())).toEqual(['ca-cert.pem', 'client-cert.pem', 'client-key.pem'])
})

it("refuses to install migration certificates over an administrator's own certificate, and leaves that file unchanged", async () => {
  mkdirSync(path(), { recursive: true })
  writeFileSync(path('ca-cert.pem'), client.authorityPem)

  const lease = openTlsDirectory(root).lease()
  await expect(lease.install('server', server)).rejects.toThrow("ca-cert.pem is not Keelson's file")
  await lease.release()
  expect(readFileSync(path('ca-cert.pem'), 'utf8')).toBe(client.authorityPem)
})

it.each([
  ['migrate_tls_x509_verify=0\r\n', 'migrate_tls_x509_verify in /etc/libvirt/qemu.conf is not 1'],
  ['  default_tls_x509_verify = 0 # for VNC', 'default_tls_x509_verify'],
  ['migrate_tls_x509_cert_dir = "/etc/tls"', 'is not /etc/pki/qemu'],
  ['default_tls_x509_verify = 0\nmigrate_tls_x509_verify = 1', undefined],
  ['default_tls_x509_cert_dir = "/etc/pki/qemu/"\r\n', undefined],
])(
  'installs migration certificates only if qemu.conf keeps client verification and the default directory (case: %j)',
  async (config, problem) => {
    configure(config)
    const installed = openTlsDirectory(root).lease().install('server', server)
    expect(await installed.catch(String)).toEqual(problem && expect.stringContaining(problem))
  },
)
