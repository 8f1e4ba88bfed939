/** Renews the etcd certificate of a server that `keelson cluster init` has set up. */
import { X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { KeelsonError } from '@keelson/shared/errors'
import { writeFileDurably } from '@keelson/shared/exec'
import {
  type AuthorityOptions,
  isEtcdCertificateDue,
  issueEtcdCertificate,
  validityOf,
} from '@keelson/shared/pki'

/**
 * Renews the certificate if it is due, and describes the
 * result. The key stays, so that readers never see a mismatched pair.
 */
export async function renewEtcdCertificate(
  directory: string,
  options: AuthorityOptions,
): Promise<string> {
  const path = join(directory, 'member.pem')
  const current = await read(path)
  const now = options.clock.now()
  if (!isEtcdCertificateDue(current, now)) {
    return `${path} is valid until ${expiryOf(current)}`
  }

  const names = new X509Certificate(current).subjectAltName ?? ''
  const [, address, loopback] = /^IP Address:(\S+)(, IP Address:127\.0\.0\.1)?$/.exec(names) ?? []
  if (address === undefined) {
    throw new KeelsonError('FAILED_PRECONDITION', `${path} was not issued by Keelson`)
  }

  const authorityPem = await read(join(directory, 'ca.key'))
  const { notAfter, notBefore } = validityOf(authorityPem)
  if (now < notBefore || now > notAfter) {
    throw new KeelsonError('FAILED_PRECONDITION', 'the etcd CA is not valid at this time', {
      details: [`it expires at ${expiryOf(authorityPem)}; check this server's clock`],
    })
  }

  const subject = { address, keyPem: current, withLoopback: loopback !== undefined }
  const renewed = await issueEtcdCertificate(authorityPem, subject, options)
  await writeFileDurably(path, renewed, { mode: 0o644 })
  return `renewed ${path} until ${expiryOf(renewed)}`
}

function expiryOf(certificatePem: string): string {
  return new Date(validityOf(certificatePem).notAfter).toISOString()
}

function read(path: string): Promise<string> {
  return readFile(path, 'utf8').catch((cause) => {
    throw new KeelsonError('INVALID_ARGUMENT', `cannot read ${path}`, { cause })
  })
}
