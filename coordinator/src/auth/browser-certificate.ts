/**
 * Serves a browser-trusted TLS certificate for the web console. Agents and the CLI trust only the
 * cluster CA, so it is presented only to clients that request one of its names (SNI).
 */
import { X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { createSecureContext } from 'node:tls'
import { KeelsonError } from '@keelson/shared/errors'
import type { Logger } from '@keelson/shared/logging'
import type { KeyPairPem } from '@keelson/shared/pki'
import type { Clock } from '@keelson/shared/runtime'
import type { RunOptions } from '../config/index.ts'

/** The certificate for a server name; undefined selects the cluster's own. */
export type CertificateSelector = (serverName: string) => KeyPairPem | undefined

interface Pair {
  readonly certificate: X509Certificate
  readonly pem: KeyPairPem
}

/** Renewal tools rewrite the certificate; the new one is served within this time. */
const FRESH_MS = 60_000

/**
 * Reads the files that the options name, and reads them again now and then. Raises INVALID_ARGUMENT
 * when they cannot be used at the start; later the last good ones are kept, and the log says why.
 */
export async function loadBrowserCertificate(
  { advertise, consoleCertificate: files, servers }: RunOptions,
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Logger, 'error'> },
): Promise<CertificateSelector | undefined> {
  if (!files) return undefined

  const read = async (): Promise<Pair> => {
    try {
      const [cert, key] = await Promise.all([readFile(files.path), readFile(files.keyPath)])
      // What TLS cannot use is refused here, not in a handshake.
      createSecureContext({ cert, key })
      const pem = { certificatePem: String(cert), privateKeyPem: String(key) }
      return { certificate: new X509Certificate(cert), pem }
    } catch (cause) {
      const problem = `the console's certificate ${files.path} cannot be used`
      throw new KeelsonError('INVALID_ARGUMENT', problem, { cause })
    }
  }

  let pair = await read()
  let readAt = clock.now()
  const own = [...advertise, ...servers.map((server) => server.replace(/:\d+$/, ''))]
  const shared = own.find((name) => pair.certificate.checkHost(name) !== undefined)
  if (shared !== undefined) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `the console certificate covers ${shared}, which nodes also use to reach this coordinator`,
      { details: ['nodes trust only the cluster CA; give the console its own DNS name'] },
    )
  }

  return (serverName) => {
    if (clock.now() > readAt + FRESH_MS) {
      readAt = clock.now()
      read().then(
        (next) => {
          pair = next
        },
        (err) => log.error({ err }, 'the certificate of the console is not renewed'),
      )
    }

    return pair.certificate.checkHost(serverName) === undefined ? undefined : pair.pem
  }
}
