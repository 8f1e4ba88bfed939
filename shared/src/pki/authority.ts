/**
 * The cluster CA, created at the coordinator's first start. It issues three kinds of certificate
 * that are not interchangeable: coordinator server, agent client (for exactly one node), and
 * coordinator client.
 */
import { createPrivateKey, type webcrypto, X509Certificate } from 'node:crypto'
import { assert, KeelsonError } from '../errors/index.ts'
import type { Clock, Rng } from '../runtime/index.ts'
import {
  authorityFingerprint,
  BACKDATED_MS,
  coordinatorUri,
  type KeyPairPem,
  nodeUri,
  validityOf,
} from './certificate.ts'
import { ALGORITHM, exportKey, generateKeys, library, toPem } from './x509.ts'

const DAY_MS = 24 * 3_600_000
const AUTHORITY_VALID_FOR_MS = 3650 * DAY_MS
/**
 * The beginning of certificates that must hold even if a clock is wrong. A CA's is one, because
 * clients pin it, so its dates cannot be corrected later.
 */
export const LONG_AGO = Date.UTC(2000, 0, 1)
/** A clock that shows an earlier time is wrong, and must not shorten the life of a CA. */
const EARLIEST_TIME = Date.UTC(2026, 0, 1)
/** The default lifetime of an agent's certificate: there is no revocation list to maintain. */
export const AGENT_CERTIFICATE_VALID_FOR_MS = DAY_MS
/** A request of this project has under 600 bytes. */
const REQUEST_LIMIT_BYTES = 16_384

/** Of a subject, not of its certificate: id-at-serialNumber. */
const SERIAL_NUMBER = '2.5.4.5'
const GENERATION_QUALIFIER = '2.5.4.44'

/** A CA that can sign. It does not expose its key. */
export interface CertificateAuthority {
  readonly certificatePem: string
  /** What join tokens pin: SHA-256 of the public key, in hex. */
  readonly fingerprint: string
  /** Signs; for this file's functions. */
  readonly sign: (request: CertificateRequest) => Promise<string>
}

type CryptoKey = webcrypto.CryptoKey
type Usage = 'serverAuth' | 'clientAuth'

/** What goes into one certificate. */
export interface CertificateRequest {
  readonly commonName: string
  /** Distinguishes subjects that have had the same name. */
  readonly subjectId?: string
  /** Distinguishes the certificates issued after a revocation. */
  readonly generation?: number | undefined
  /** The subject's key: SPKI in DER, or a CryptoKey. */
  readonly publicKey: Uint8Array<ArrayBuffer> | CryptoKey
  readonly usage: Usage | readonly Usage[]
  readonly names: readonly { readonly type: 'dns' | 'ip' | 'url'; readonly value: string }[]
  readonly validForMs: number
  /** How long before now it begins; `BACKDATED_MS` by default. */
  readonly backdatedMs?: number | undefined
}

/** Where an authority takes time and serial numbers from. */
export interface AuthorityOptions {
  readonly clock: Clock
  readonly rng: Rng
}

/**
 * Makes a new authority named after its cluster. The private key belongs in a file of mode 0600.
 * Raises INVALID_ARGUMENT for a name with anything but letters, digits, spaces and `._-`.
 */
export async function createAuthority(
  options: AuthorityOptions & { readonly name: string },
): Promise<KeyPairPem> {
  const x509 = await library()
  const keys = await generateKeys()
  const madeAt = Math.max(options.clock.now(), EARLIEST_TIME)
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    name: commonName(options.name),
    serialNumber: serialNumber(options.rng),
    ...period(LONG_AGO, madeAt + AUTHORITY_VALID_FOR_MS),
    signingAlgorithm: ALGORITHM,
    keys,
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(
        x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign,
        true,
      ),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  })

  return { certificatePem: toPem(certificate), privateKeyPem: exportKey(keys.privateKey) }
}

/** Takes up a stored authority. Raises DATA_LOSS when they do not belong together. */
export async function loadAuthority(
  pair: KeyPairPem,
  { clock, rng }: AuthorityOptions,
): Promise<CertificateAuthority> {
  const x509 = await library()
  const { certificatePem } = pair
  const { issuer, signingKey, notAfter } = await readPair(pair)
  return {
    certificatePem,
    fingerprint: authorityFingerprint(certificatePem),
    async sign(request) {
      const { backdatedMs = BACKDATED_MS, validForMs } = request
      assert(validForMs > 0, `validForMs is ${validForMs}`)

      const now = clock.now()
      const certificate = await x509.X509CertificateGenerator.create({
        subject: [
          ...commonName(request.commonName),
          ...(request.subjectId ? [{ [SERIAL_NUMBER]: [request.subjectId] }] : []),
          ...(request.generation ? [{ [GENERATION_QUALIFIER]: [String(request.generation)] }] : []),
        ],
        issuer: issuer.subjectName,
        serialNumber: serialNumber(rng),
        ...period(now - backdatedMs, Math.min(now + validForMs, notAfter)),
        publicKey: request.publicKey,
        signingKey,
        signingAlgorithm: ALGORITHM,
        extensions: [
          new x509.BasicConstraintsExtension(false, undefined, true),
          new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
          new x509.ExtendedKeyUsageExtension(
            [request.usage].flat().map((usage) => x509.ExtendedKeyUsage[usage]),
          ),
          new x509.SubjectAlternativeNameExtension([...request.names]),
          await x509.AuthorityKeyIdentifierExtension.create(issuer),
        ],
      })

      return toPem(certificate)
    },
  }
}

/** What a coordinator's certificate is for: the names and addresses people reach it under. */
export interface ServerCertificateRequest extends Pick<CertificateRequest, 'backdatedMs'> {
  readonly commonName: string
  readonly dnsNames: readonly string[]
  readonly ipAddresses: readonly string[]
  readonly validForMs: number
}

/**
 * A new key and certificate for a coordinator. The PEM is the chain, leaf first and authority last,
 * because a joining agent recognises the authority in what the coordinator presents.
 */
export async function issueServerCertificate(
  authority: CertificateAuthority,
  request: ServerCertificateRequest,
): Promise<KeyPairPem> {
  const keys = await generateKeys()
  const leaf = await authority.sign({
    commonName: request.commonName,
    publicKey: keys.publicKey,
    usage: 'serverAuth',
    names: [
      ...request.dnsNames.map((value) => ({ type: 'dns' as const, value })),
      ...request.ipAddresses.map((value) => ({ type: 'ip' as const, value })),
    ],
    validForMs: request.validForMs,
    backdatedMs: request.backdatedMs,
  })

  return {
    certificatePem: leaf + authority.certificatePem,
    privateKeyPem: exportKey(keys.privateKey),
  }
}

/** A new key and certificate with which a coordinator calls others of its cluster. */
export async function issueCoordinatorClient(
  authority: CertificateAuthority,
  clusterId: string,
  validForMs: number,
): Promise<KeyPairPem> {
  const keys = await generateKeys()
  const certificatePem = await authority.sign({
    commonName: 'keelson-coordinator',
    publicKey: keys.publicKey,
    usage: 'clientAuth',
    names: [{ type: 'url', value: coordinatorUri(clusterId) }],
    validForMs,
  })

  return { certificatePem, privateKeyPem: exportKey(keys.privateKey) }
}

/** Whom an agent's certificate names; the caller has decided that the requester is this node. */
export interface AgentCertificateRequest {
  readonly nodeName: string
  /** Uid of the node's record: the certificate ends with it, also when the name lives on. */
  readonly nodeUid?: string
  /** The node's `certificateGeneration`. */
  readonly generation?: number | undefined
  readonly clusterId: string
  readonly validForMs?: number
}

/**
 * Signs an agent's request. Only the public key is taken from it, and only after its signature
 * proves that the sender holds the private key; name, use and lifetime are the caller's. Raises
 * INVALID_ARGUMENT for a request that is not one, or whose key is not P-256.
 */
export async function signAgentCertificate(
  authority: CertificateAuthority,
  csrPem: string,
  request: AgentCertificateRequest,
): Promise<string> {
  const uri = nodeUri(request.clusterId, request.nodeName)
  return authority.sign({
    commonName: request.nodeName,
    ...(request.nodeUid && { subjectId: request.nodeUid }),
    generation: request.generation,
    publicKey: await verifiedRequestKey(csrPem),
    usage: 'clientAuth',
    names: [{ type: 'url', value: uri }],
    validForMs: request.validForMs ?? AGENT_CERTIFICATE_VALID_FOR_MS,
  })
}

/** The key of a request that its sender holds. Raises as `signAgentCertificate` does. */
export async function verifiedRequestKey(csrPem: string): Promise<Uint8Array<ArrayBuffer>> {
  const x509 = await library()
  const problem = (why: string, cause?: unknown) =>
    new KeelsonError('INVALID_ARGUMENT', `certificate signing request refused: ${why}`, { cause })
  if (csrPem.length > REQUEST_LIMIT_BYTES) {
    throw problem(`${csrPem.length} bytes, more than ${REQUEST_LIMIT_BYTES}`)
  }

  try {
    const csr = new x509.Pkcs10CertificateRequest(csrPem)
    const { name, namedCurve } = csr.publicKey.algorithm as webcrypto.EcKeyAlgorithm
    if (name !== ALGORITHM.name || namedCurve !== ALGORITHM.namedCurve) {
      throw problem(`its key is ${namedCurve ?? name}, not P-256`)
    }

    if (!(await csr.verify())) throw problem('it is not signed with its own key')
    return new Uint8Array(csr.publicKey.rawData)
  } catch (error) {
    throw error instanceof KeelsonError ? error : problem('it cannot be read', error)
  }
}

async function readPair({ certificatePem, privateKeyPem }: KeyPairPem) {
  const x509 = await library()
  try {
    const certificate = new X509Certificate(certificatePem)
    const privateKey = createPrivateKey(privateKeyPem)
    if (!certificate.ca) throw new Error('the certificate is not an authority')

    if (!certificate.checkPrivateKey(privateKey)) {
      throw new Error('the private key is not the certificate’s')
    }

    const pkcs8 = new Uint8Array(privateKey.export({ type: 'pkcs8', format: 'der' }))
    return {
      issuer: new x509.X509Certificate(certificatePem),
      signingKey: await crypto.subtle.importKey('pkcs8', pkcs8, ALGORITHM, false, ['sign']),
      notAfter: validityOf(certificate).notAfter,
    }
  } catch (cause) {
    throw new KeelsonError('DATA_LOSS', 'the cluster CA keys are damaged', { cause })
  }
}

/** First and last moment, cut to seconds as certificates do. */
function period(from: number, until: number): { notBefore: Date; notAfter: Date } {
  return {
    notBefore: new Date(Math.floor(from / 1000) * 1000),
    notAfter: new Date(Math.floor(until / 1000) * 1000),
  }
}

/** A subject of one common name, without the characters that mean something inside such names. */
function commonName(name: string): { CN: string[] }[] {
  if (!/^[\w][\w .-]{0,63}$/.test(name)) {
    throw new KeelsonError(
      'INVALID_ARGUMENT',
      `${JSON.stringify(name)} is not a valid certificate name (letters, digits, ' ', '.', '_', '-')`,
    )
  }

  return [{ CN: [name] }]
}

/** 128 random bits whose first nibble makes the number positive and of full length. */
function serialNumber(rng: Rng): string {
  return `4${rng.hex(16).slice(1)}`
}
