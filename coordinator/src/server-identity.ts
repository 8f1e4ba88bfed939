/** As whom a coordinator speaks: its address, and a certificate made anew at each start. */
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { type CertificateSource, createCertificateSource } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import {
  type Authority,
  issueCoordinatorClient,
  issueServerCertificate,
  renewalTime,
} from '@keelson/shared/pki'
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { RunOptions } from './config/index.ts'

const SERVER_CERTIFICATE_VALID_FOR_MS = 30 * 24 * 3600 * 1000
/** It is looked at when a call begins. */
const CLIENT_CERTIFICATE_VALID_FOR_MS = 3_600_000
/** Longest delay of a timer; certificates live longer. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

/** A certificate for this process, made anew at each start and renewed while it runs. */
export async function serverIdentity(
  authority: Authority,
  options: RunOptions,
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Logger, 'error'> },
) {
  const names = serverNames(options)
  const issue = () =>
    issueServerCertificate(authority, {
      commonName: 'keelson-coordinator',
      ...names,
      validForMs: SERVER_CERTIFICATE_VALID_FOR_MS,
    })
  const source = createCertificateSource(authority.certificatePem, await issue())
  const renewal: { timer: Timer | undefined } = { timer: undefined }
  const schedule = () => {
    const dueInMs = renewalTime(source.current().certificatePem) - clock.now()
    renewal.timer = clock.after(Math.min(Math.max(dueInMs, 1_000), LONGEST_TIMER_MS), async () => {
      try {
        source.replace(await issue())
      } catch (err) {
        log.error({ err }, 'the server certificate cannot be renewed')
      }
      schedule()
    })
  }
  schedule()
  return { source, renewal }
}

/** A new certificate with which to call other coordinators. */
export async function clientIdentity(
  authority: Authority,
  clusterId: string,
): Promise<CertificateSource> {
  const pair = await issueCoordinatorClient(authority, clusterId, CLIENT_CERTIFICATE_VALID_FOR_MS)
  return createCertificateSource(authority.certificatePem, pair)
}

/** How clients reach this coordinator; `own` stands for it when it listens on every address. */
export function addressOf(
  { advertise, listen }: RunOptions,
  port: number,
  own = advertise[0] ?? hostname(),
): string {
  const host = listen.slice(0, listen.lastIndexOf(':'))
  return `${host === '0.0.0.0' || host === '[::]' ? own : host}:${port}`
}

function serverNames({ advertise, listen }: RunOptions) {
  const host = listen.slice(0, listen.lastIndexOf(':')).replace(/^\[|\]$/g, '')
  const own = Object.values(networkInterfaces()).flatMap((links) =>
    (links ?? []).map((link) => link.address.replace(/%.*$/, '')),
  )
  const all = new Set(['localhost', '127.0.0.1', '::1', hostname(), host, ...own, ...advertise])
  const names = [...all].filter((name) => name !== '' && name !== '0.0.0.0' && name !== '::')
  return {
    dnsNames: names.filter((name) => isIP(name) === 0),
    ipAddresses: names.filter((name) => isIP(name) !== 0),
  }
}
