import { getDiffieHellman, X509Certificate } from 'node:crypto'
import { expect, it } from 'vitest'
import {
  createMigrationCredentials,
  DH_PARAMETERS_PEM,
  MIGRATION_SERVER_NAME,
} from './migration-credentials.ts'

it('signs both ends with a CA of their own, whatever the clocks of the nodes show', async () => {
  const { client, server } = await createMigrationCredentials()
  const other = await createMigrationCredentials()
  const keyOf = (pem: string) => new X509Certificate(pem).publicKey

  for (const { authorityPem, certificatePem } of [client, server]) {
    const certificate = new X509Certificate(certificatePem)
    expect(certificate.verify(keyOf(authorityPem))).toBe(true)
    expect(certificate.verify(keyOf(other.server.authorityPem))).toBe(false)
    expect(certificate).toMatchObject({
      ca: false,
      validFrom: 'Jan  2 00:00:00 1970 GMT',
      validTo: 'Dec 31 23:59:59 9999 GMT',
    })
  }

  expect(new X509Certificate(server.certificatePem).subjectAltName).toBe(
    `DNS:${MIGRATION_SERVER_NAME}`,
  )
})

it('gives QEMU the prime of group 14', () => {
  const parameters = Buffer.from(DH_PARAMETERS_PEM.replace(/-----.*-----/g, ''), 'base64')
  expect(parameters.includes(getDiffieHellman('modp14').getPrime())).toBe(true)
})
