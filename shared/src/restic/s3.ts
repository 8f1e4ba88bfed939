/**
 * Lists and deletes objects in an S3 backup target directly, because restic has no command for
 * either.
 */
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { getCACertificates } from 'node:tls'
import { parseXml, XmlElement } from '@rgrove/parse-xml'
import { AwsV4Signer } from 'aws4fetch'
import { KeelsonError } from '../errors/index.ts'
import type { BackupTargetAccess } from '../node-items/index.ts'
import { BackupError, explainFailure } from './errors.ts'

const TIMEOUT_MS = 60_000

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

/** The names directly below `path`; empty if the bucket does not exist. */
export async function listObjects(
  target: BackupTargetAccess,
  path: string,
  signal?: AbortSignal,
): Promise<string[]> {
  const { origin, pathname } = new URL(target.location)
  const [bucket, ...parts] = `${pathname}/${path}`.split('/').filter(Boolean)
  const prefix = parts.map((part) => `${part}/`).join('')
  const query = new URLSearchParams({ 'list-type': '2', delimiter: '/', prefix })
  const keys: string[] = []
  for (;;) {
    const page = await send(target, 'GET', `${origin}/${bucket}/?${query}`, signal)
    if (field(page, 'Code') === 'NoSuchBucket') return []
    if (page?.name !== 'ListBucketResult')
      throw new BackupError('Other', "the backup target's URL is not an S3 endpoint")
    for (const entry of children(page, 'Contents')) keys.push(field(entry, 'Key'))
    for (const entry of children(page, 'CommonPrefixes')) keys.push(field(entry, 'Prefix'))
    const token = field(page, 'NextContinuationToken')
    if (token === '') break
    query.set('continuation-token', token)
  }
  return keys.map((key) => key.slice(prefix.length).replace(/\/$/, '')).filter(Boolean)
}

/** Deletes the object at a URL. */
export async function deleteObject(
  target: BackupTargetAccess,
  url: string,
  signal?: AbortSignal,
): Promise<void> {
  await send(target, 'DELETE', url, signal)
}

async function send(
  target: BackupTargetAccess,
  method: string,
  url: string,
  signal: AbortSignal | undefined,
): Promise<XmlElement | undefined> {
  const region = target.region || 'us-east-1'
  const signer = new AwsV4Signer({
    ...requireCredentials(target),
    method,
    url,
    region,
    service: 's3',
  })
  const headers = Object.fromEntries((await signer.sign()).headers)
  const { body, status } = await exchange(method, url, headers, signal)
  const root = parseBody(body)
  if (status < 300 || status === 404) return root
  const expected = field(root, 'Region')
  if (expected && !target.region) return send({ ...target, region: expected }, method, url, signal)
  const problem = `the S3 server responded with ${status} ${field(root, 'Code')}`
  if (status >= 500) throw new BackupError('Unreachable', problem)
  const details = [field(root, 'Message') || 'check the URL and region of the backup target']
  throw explainFailure(new KeelsonError('UNKNOWN', problem, { details }), target.location)
}

async function exchange(
  method: string,
  url: string,
  headers: Record<string, string>,
  signal: AbortSignal | undefined,
): Promise<{ readonly status: number; readonly body: string }> {
  const timeout = AbortSignal.timeout(TIMEOUT_MS)
  const options = {
    method,
    headers,
    agent: false,
    signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
  }
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // Trust the same CAs as restic, not those built into Node.js.
      const request = url.startsWith('https:')
        ? httpsRequest(url, { ...options, ca: getCACertificates('system') }, resolve)
        : httpRequest(url, options, resolve)
      request.on('error', reject).end()
    })
    return { status: response.statusCode ?? 500, body: await text(response) }
  } catch (error) {
    signal?.throwIfAborted()
    const cause = timeout.aborted ? 'timeout' : (error as NodeJS.ErrnoException).code
    throw new BackupError(
      'Unreachable',
      `the backup target is unreachable (${cause}); check its URL, its certificate and the network`,
    )
  }
}

function parseBody(body: string): XmlElement | undefined {
  try {
    return parseXml(body).root ?? undefined
  } catch {
    return undefined
  }
}

function children(parent: XmlElement | undefined, name: string): XmlElement[] {
  const elements = parent?.children.filter((child) => child instanceof XmlElement) ?? []
  return elements.filter((child) => child.name === name)
}

function field(parent: XmlElement | undefined, name: string): string {
  return children(parent, name)[0]?.text ?? ''
}
