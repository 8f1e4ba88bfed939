/**
 * TLS credentials for etcd. When the files are replaced, new connections use the new certificates
 * and open ones continue.
 */
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { isIP } from 'node:net'
import { checkServerIdentity } from 'node:tls'
import { type ChannelCredentials, experimental } from '@grpc/grpc-js'
import { KeelsonError } from '@keelson/shared/errors'
import { validityOf } from '@keelson/shared/pki'

/** PEM files. */
export interface TlsFiles {
  readonly authorityFile: string
  readonly certificateFile?: string
  readonly keyFile?: string
}

/** What connections are made with. */
export interface TlsCredentials {
  channelTo(host: string): ChannelCredentials
  /** What the files have now; for connections that are not gRPC's. */
  current(): TlsContent
  /** Looks at the files again, unless that was just done; what cannot be used changes nothing. */
  refresh(): Promise<void>
  /** Why etcd cannot take our certificate; undefined if nothing speaks against it. */
  problem(): string | undefined
}

/** Content of the files. */
export interface TlsContent {
  readonly ca: Buffer
  readonly cert?: Buffer
  readonly key?: Buffer
}

/** A broken connection is reopened no sooner than this. */
const LOOK_MS = 500

/** Reads the files. Raises INVALID_ARGUMENT for one that cannot be read, and for an odd pair. */
export async function createTlsCredentials(files: TlsFiles): Promise<TlsCredentials> {
  let content = await readContent(files)
  let lookedAt = Date.now()
  const forAuthority = new Set<experimental.CaCertificateUpdateListener>()
  const forOwn = new Set<experimental.IdentityCertificateUpdateListener>()

  const tell = () => {
    const { ca, cert, key } = content
    for (const listener of forAuthority) listener({ caCertificate: ca })

    for (const listener of forOwn) {
      listener(cert && key ? { certificate: cert, privateKey: key } : null)
    }
  }

  // The transport must finish subscribing before it is notified, or it loses the update.
  const add = <T>(listeners: Set<T>, listener: T) => {
    listeners.add(listener)
    process.nextTick(tell)
  }

  const provider: experimental.CertificateProvider = {
    addCaCertificateListener: (listener) => add(forAuthority, listener),
    removeCaCertificateListener: (listener) => forAuthority.delete(listener),
    addIdentityCertificateListener: (listener) => add(forOwn, listener),
    removeIdentityCertificateListener: (listener) => forOwn.delete(listener),
  }

  const own = files.certificateFile === undefined ? null : provider
  return {
    channelTo: (host) =>
      experimental.createCertificateProviderChannelCredentials(provider, own, {
        // For a bare address the transport has a stand-in, because TLS has no server name for it.
        ...(isIP(host) && { checkServerIdentity: (_, shown) => checkServerIdentity(host, shown) }),
      }),
    current: () => content,
    async refresh() {
      if (Date.now() - lookedAt < LOOK_MS) return

      lookedAt = Date.now()

      // Files that are being replaced do not belong together for a moment.
      const next = await readContent(files).catch(() => content)
      if (isSame(next, content)) return

      content = next
      tell()
    },
    problem() {
      if (content.cert === undefined) return undefined

      const { notAfter, notBefore } = validityOf(content.cert.toString())
      const now = Date.now()
      const at = (time: number) => new Date(time).toISOString()
      if (now > notAfter) return `${files.certificateFile} expired at ${at(notAfter)}`
      if (now < notBefore) return `${files.certificateFile} is not valid before ${at(notBefore)}`
      return undefined
    },
  }
}

async function readContent(files: TlsFiles): Promise<TlsContent> {
  const { authorityFile, certificateFile, keyFile } = files
  const ca = await readSecret(authorityFile)
  if (certificateFile === undefined || keyFile === undefined) return { ca }

  const [cert, key] = [await readSecret(certificateFile), await readSecret(keyFile)]
  try {
    if (new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) return { ca, cert, key }
  } catch (cause) {
    const problem = `${certificateFile} or ${keyFile} is not PEM`
    throw new KeelsonError('INVALID_ARGUMENT', problem, { cause })
  }

  throw new KeelsonError('INVALID_ARGUMENT', `${keyFile} is not the key of ${certificateFile}`)
}

const isSame = (a: TlsContent, b: TlsContent) =>
  (['ca', 'cert', 'key'] as const).every((name) => String(a[name]) === String(b[name]))

/** Content of a file that the operator named. Raises INVALID_ARGUMENT if it cannot be read. */
export async function readSecret(file: string): Promise<Buffer> {
  return readFile(file).catch((cause) => {
    throw new KeelsonError('INVALID_ARGUMENT', `${file} cannot be read`, { cause })
  })
}
