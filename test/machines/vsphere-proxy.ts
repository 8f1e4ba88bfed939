/**
 * An HTTPS proxy that makes vcsim as strict as ESXi, and causes faults. vcsim has no ExportVm, so
 * the proxy also serves exports, with disks that qemu-img has converted.
 */
import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { request as forward, type IncomingMessage, type ServerResponse } from 'node:http'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { setTimeout as delay } from 'node:timers/promises'
import { createAuthority, issueServerCertificate, loadAuthority } from '@keelson/shared/pki'
import { systemClock, systemRng } from '@keelson/shared/runtime'

/** What the proxy does to the downloads of disks. A test changes the fields. */
export interface Faults {
  hasRanges: boolean
  /** How many downloads break off after their first MiB. */
  drops: number
  /** How many downloads find their session or lease expired. */
  expiries: number
  bytesPerSecond: number
  /** Runs when a download begins, and may refuse it with a status. */
  onDownload(request: IncomingMessage): Promise<number | undefined> | number | undefined
}

/** The proxy. */
export interface VsphereProxy extends Disposable {
  readonly port: number
  readonly fingerprint: string
  readonly faults: Faults
  /** The names of the methods that were called, and "GET" for each download. */
  readonly calls: string[]
  /** Those that have been neither completed nor aborted, and have not expired. */
  openLeases(): number
}

/** The stream-optimized disks of a VM, by the end of their keys. */
export type Exporter = (vm: string) => ReadonlyMap<string, Buffer>

export const NO_FAULTS: Readonly<Faults> = {
  hasRanges: true,
  drops: 0,
  expiries: 0,
  bytesPerSecond: Infinity,
  onDownload: () => undefined,
}

const LEASE_SECONDS = 5
const XSI = 'xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"'

export const envelope = (body: string): string =>
  `<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/" ${XSI}><s:Body>${body}</s:Body></s:Envelope>`

export async function startVsphereProxy(
  upstream: number,
  exporter: Exporter,
): Promise<VsphereProxy> {
  const parts = { clock: systemClock, rng: systemRng }
  const authority = await loadAuthority(await createAuthority({ ...parts, name: 'VMCA' }), parts)
  const names = { commonName: 'vcenter', dnsNames: [], ipAddresses: ['127.0.0.1'] }
  const pair = await issueServerCertificate(authority, { ...names, validForMs: 86_400_000 })

  const faults: Faults = { ...NO_FAULTS }
  const calls: string[] = []
  const expiredCookies = new Set<string | undefined>()
  const leases = new Map<string, { disks: ReadonlyMap<string, Buffer>; renewedAt: number }>()
  const isLive = (id: string): boolean =>
    Date.now() - (leases.get(id)?.renewedAt ?? 0) < 1_000 * LEASE_SECONDS

  function ask({ headers, method, url }: IncomingMessage, body: string): Promise<IncomingMessage> {
    const { range, ...others } = headers
    const passed = { ...others, ...(range && faults.hasRanges && { range }) }
    return new Promise((resolve, reject) => {
      forward({ host: '127.0.0.1', port: upstream, method, path: url, headers: passed }, resolve)
        .on('error', reject)
        .end(body)
    })
  }

  function leaseAnswer(method: string, body: string): string | undefined {
    if (method === 'ExportVm') {
      const id = `lease-${calls.length}`
      leases.set(id, {
        disks: exporter(/>(.*?)<\/_this>/.exec(body.split('<_this')[1]!)![1]!),
        renewedAt: Date.now(),
      })

      return `<returnval type="HttpNfcLease">${id}</returnval>`
    }

    const [id] = /lease-\d+/.exec(body) ?? []
    if (!id) return undefined

    if (method === 'HttpNfcLeaseProgress' && isLive(id)) leases.get(id)!.renewedAt = Date.now()
    if (/Complete|Abort/.test(method)) leases.delete(id)
    if (method !== 'RetrievePropertiesEx') return ''

    const urls = [...leases.get(id)!.disks.keys()].map(
      (key) => `<deviceUrl><key>/1/${key}</key><url>https://*/nfc/${id}/${key}</url></deviceUrl>`,
    )

    return `<returnval><objects><obj type="HttpNfcLease">${id}</obj>
      <propSet><name>state</name><val>ready</val></propSet>
      <propSet><name>info</name><val>${urls.join('')}<leaseTimeout>${LEASE_SECONDS}</leaseTimeout></val></propSet>
      </objects></returnval>`
  }

  async function serveSoap(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request)
    const method = /Body><(\w+)/.exec(body)![1]!
    calls.push(method)

    const own = leaseAnswer(method, body)
    if (own !== undefined) {
      return void response.end(envelope(`<${method}Response>${own}</${method}Response>`))
    }

    const answer = await ask(request, body)
    answer.pipe(response.writeHead(answer.statusCode!, answer.headers))
  }

  async function expireSession(cookie = ''): Promise<void> {
    expiredCookies.add(cookie)

    const body = envelope(
      '<Logout xmlns="urn:vim25"><_this type="SessionManager">SessionManager</_this></Logout>',
    )

    await fetch(`http://127.0.0.1:${upstream}/sdk`, { method: 'POST', headers: { cookie }, body })
  }

  async function serveDisk(request: IncomingMessage, response: ServerResponse): Promise<void> {
    calls.push('GET')

    const { cookie, range } = request.headers
    const isProbe = range === 'bytes=0-0'
    const [, lease, key = ''] = /^\/nfc\/(.*?)\/(.*)/.exec(request.url!) ?? []
    if (!isProbe && faults.expiries-- > 0) {
      await expireSession(cookie)
      leases.delete(lease ?? '')
    }

    const refusal =
      !cookie || expiredCookies.has(cookie) ? 401 : !isProbe && (await faults.onDownload(request))
    if (refusal) return void response.writeHead(refusal).end()

    const answer = lease ? undefined : await ask(request, '')
    if (answer) response.writeHead(answer.statusCode!, answer.headers)

    const breaksOff = !isProbe && faults.drops-- > 0
    const startedAt = Date.now()
    let sentBytes = 0
    for await (const chunk of answer ?? piecesOf(leases.get(lease!)!.disks.get(key)!)) {
      const isCut = (breaksOff && sentBytes >= 2 ** 20) || (lease && !isLive(lease))
      if (isCut || response.destroyed) return void response.destroy()

      await new Promise((resolve) => response.write(chunk, resolve))
      sentBytes += chunk.length

      const aheadMs = (1_000 * sentBytes) / faults.bytesPerSecond - (Date.now() - startedAt)
      if (aheadMs > 10) await delay(aheadMs)
    }

    response.end()
  }

  const server = createServer(
    { cert: pair.certificatePem, key: pair.privateKeyPem },
    (request, response) => {
      const serve = request.method === 'POST' ? serveSoap : serveDisk
      serve(request, response).catch(() => response.destroy())
    },
  ).listen(0, '127.0.0.1')

  await once(server, 'listening')
  return {
    port: (server.address() as AddressInfo).port,
    fingerprint: new X509Certificate(pair.certificatePem).fingerprint256,
    faults,
    calls,
    openLeases: () => [...leases.keys()].filter(isLive).length,
    [Symbol.dispose]() {
      server.close().closeAllConnections()
    },
  }
}

function* piecesOf(file: Buffer): Generator<Buffer> {
  for (let start = 0; start < file.length; start += 65_536) {
    yield file.subarray(start, start + 65_536)
  }
}
