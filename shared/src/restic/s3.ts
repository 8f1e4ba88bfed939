/** Accesses single objects in an S3 backup target, for which restic has no commands. */

import { hash } from 'node:crypto'
import { Agent as HttpAgent, request as httpRequest, type IncomingMessage } from 'node:http'
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https'
import { createSecureContext, getCACertificates } from 'node:tls'
import { parseXml, type XmlElement } from '@rgrove/parse-xml'
import { AwsV4Signer } from 'aws4fetch'
import { KeelsonError } from '../errors/index.ts'
import type { BackupTargetAccess } from '../node-items/index.ts'
import { findAll } from '../xml/index.ts'
import { BackupError, explainFailure } from './errors.ts'

const TIMEOUT_MS = 60_000
/** For a pack of about 16 MiB. */
const TRANSFER_TIMEOUT_MS = 20 * 60_000
const SILENT = Object.assign(new Error('the server sends nothing'), { code: 'timeout' })
const BEYOND_THE_END = 416
const TOO_MANY_REQUESTS = 429

/** The regions that servers have named for targets without one, by location. */
const regions = new Map<string, string>()
const signingKeys = new Map<string, ArrayBuffer>()
let pools: { readonly http: HttpAgent; readonly https: HttpsAgent } | undefined

/** A part of a file. */
export interface ByteRange {
  readonly offsetBytes: number
  readonly lengthBytes: number
}

/** Keeps connections open from now on. The process must retry when a server has closed one. */
export function reuseConnections(): void {
  const options = { keepAlive: true, maxSockets: 32 }
  pools ??= {
    http: new HttpAgent(options),
    https: new HttpsAgent({ ...options, secureContext: createSecureContext(trustedCas()) }),
  }
}

/** The same CAs as restic trusts, not those built into Node.js. */
function trustedCas(): { readonly ca: string[] } {
  return { ca: getCACertificates('system') }
}

interface S3Request {
  readonly method: string
  readonly url: string
  readonly headers?: Record<string, string>
  readonly body?: Buffer
  readonly timeoutMs?: number
}

interface S3Response {
  readonly status: number
  readonly body: Buffer
}

interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
}

/** Throws unless both keys are set: without them, restic would query the cloud metadata service. */
export function requireCredentials({
  accessKeyId,
  secretAccessKey,
}: BackupTargetAccess): Credentials {
  if (accessKeyId && secretAccessKey) return { accessKeyId, secretAccessKey }
  throw new BackupError('Denied', 'an S3 backup target needs an access key ID and a secret key')
}

/** Sizes by the path below `path`; empty if the bucket does not exist. A directory has size 0. */
export async function listObjects(
  target: BackupTargetAccess,
  path: string,
  depth: 'Children' | 'Descendants',
  signal?: AbortSignal,
): Promise<Map<string, number>> {
  const { origin, pathname } = new URL(target.location)
  const [bucket, ...parts] = `${pathname}/${path}`.split('/').filter(Boolean)
  const prefix = parts.map((part) => `${part}/`).join('')
  const query = new URLSearchParams({ 'list-type': '2', prefix })
  if (depth === 'Children') query.set('delimiter', '/')

  const sizes = new Map<string, number>()
  for (;;) {
    const url = `${origin}/${bucket}/?${query}`
    const page = parseBody((await send(target, { method: 'GET', url }, signal)).body)
    if (field(page, 'Code') === 'NoSuchBucket') return sizes

    if (page?.name !== 'ListBucketResult') {
      throw new BackupError('Other', "the backup target's URL is not an S3 endpoint")
    }

    for (const entry of [...findAll(page, 'Contents'), ...findAll(page, 'CommonPrefixes')]) {
      const key = field(entry, 'Key') || field(entry, 'Prefix')
      const name = key.slice(prefix.length).replace(/\/$/, '')
      if (name !== '') sizes.set(name, Number(field(entry, 'Size')))
    }

    const token = field(page, 'NextContinuationToken')
    if (token === '') break

    query.set('continuation-token', token)
  }

  return sizes
}

/** Deletes the object at a URL. */
export async function deleteObject(
  target: BackupTargetAccess,
  url: string,
  signal?: AbortSignal,
): Promise<void> {
  await send(target, { method: 'DELETE', url }, signal)
}

/** The content of the object at a URL, or its part in a range; undefined if there is none. */
export async function getObject(
  target: BackupTargetAccess,
  url: string,
  signal?: AbortSignal,
  range?: ByteRange,
): Promise<Buffer | undefined> {
  const [start, end] = range ? [range.offsetBytes, range.offsetBytes + range.lengthBytes] : []
  const headers = end === undefined ? {} : { range: `bytes=${start}-${end - 1}` }
  const request = { method: 'GET', url, headers, timeoutMs: TRANSFER_TIMEOUT_MS }
  const { body, status } = await send(target, request, signal)
  if (status === 404) return undefined
  if (status === BEYOND_THE_END) return Buffer.alloc(0)

  // A server may ignore the range.
  return status === 206 ? body : body.subarray(start, end)
}

/** Creates or replaces the object at a URL. */
export async function putObject(
  target: BackupTargetAccess,
  url: string,
  body: Buffer,
  signal?: AbortSignal,
): Promise<void> {
  // Buckets with object lock require the checksum.
  const headers = { 'content-md5': hash('md5', body, 'base64') }
  const request = { method: 'PUT', url, headers, body, timeoutMs: TRANSFER_TIMEOUT_MS }
  if ((await send(target, request, signal)).status === 404) {
    throw new BackupError('Unreachable', "the backup target's bucket does not exist")
  }
}

async function send(
  target: BackupTargetAccess,
  request: S3Request,
  signal: AbortSignal | undefined,
): Promise<S3Response> {
  const region = target.region || regions.get(target.location) || 'us-east-1'
  const signer = new AwsV4Signer({
    ...requireCredentials(target),
    method: request.method,
    url: request.url,
    headers: request.headers ?? {},
    region,
    service: 's3',
    cache: signingKeys,
  })

  const headers = Object.fromEntries((await signer.sign()).headers)
  const { body, status } = await exchange({ ...request, headers }, signal)
  if (status < 300 || status === 404 || status === BEYOND_THE_END) return { body, status }

  const root = parseBody(body)
  const expected = field(root, 'Region')
  if (expected && !target.region) {
    regions.set(target.location, expected)
    return send({ ...target, region: expected }, request, signal)
  }

  const problem = `the S3 server responded with ${status} ${field(root, 'Code')}`
  const isPassing = (status >= 500 && status !== 507) || status === TOO_MANY_REQUESTS
  if (isPassing) throw new BackupError('Unreachable', problem)

  const details = [field(root, 'Message') || 'check the URL and region of the backup target']
  throw explainFailure(new KeelsonError('UNKNOWN', problem, { details }), target.location)
}

async function exchange(
  { body, headers, method, timeoutMs = TIMEOUT_MS, url }: S3Request,
  signal: AbortSignal | undefined,
): Promise<S3Response> {
  const timeout = AbortSignal.timeout(timeoutMs)
  const options = {
    method,
    headers,
    agent: pools?.http ?? false,
    signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
  }

  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const request = url.startsWith('https:')
        ? httpsRequest(
            url,
            { ...options, ...(pools ? { agent: pools.https } : trustedCas()) },
            resolve,
          )
        : httpRequest(url, options, resolve)

      request.setTimeout(TIMEOUT_MS, () => request.destroy(SILENT))
      request.on('error', reject).end(body)
    })

    return { status: response.statusCode ?? 500, body: Buffer.concat(await response.toArray()) }
  } catch (error) {
    signal?.throwIfAborted()
    const cause = timeout.aborted ? 'timeout' : (error as NodeJS.ErrnoException).code
    throw new BackupError(
      'Unreachable',
      `the backup target is unreachable (${cause}); check its URL, its certificate and the network`,
    )
  }
}

function parseBody(body: Buffer): XmlElement | undefined {
  try {
    return parseXml(body.toString()).root ?? undefined
  } catch {
    return undefined
  }
}

function field(parent: XmlElement | undefined, name: string): string {
  return findAll(parent, name)[0]?.text ?? ''
}
