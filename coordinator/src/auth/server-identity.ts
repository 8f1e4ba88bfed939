/**
 * The coordinator's advertised address and its TLS certificates, which are issued at each start.
 */
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { type CertificateSource, createCertificateSource } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import { issueCoordinatorClient, issueServerCertificate, renewalTime } from '@keelson/shared/pki'
import type { Clock, Timer } from '@keelson/shared/runtime'
import type { RunOptions } from '../config/index.ts'
import type { Keyring, LoadedCas } from './authority/index.ts'

const SERVER_CERTIFICATE_VALID_FOR_MS = 30 * 24 * 3600 * 1000
/** It is looked at when a call begins. */
const CLIENT_CERTIFICATE_VALID_FOR_MS = 3_600_000
/** Longest delay of a timer; certificates live longer. */
const LONGEST_TIMER_MS = 2 ** 31 - 1

/** A certificate for this process, made again at each start and renewed while it runs. */
export async function serverIdentity(
  keyring: Keyring,
  options: RunOptions,
  { clock, log }: { readonly clock: Clock; readonly log: Pick<Logger, 'error'> },
) {
  const names = serverNames(options)
  let authorities = keyring.current()
  const issue = () =>
    issueServerCertificate(authorities.server, {
      commonName: 'keelson-coordinator',
      ...names,
      validForMs: SERVER_CERTIFICATE_VALID_FOR_MS,
    })

  const source = createCertificateSource(authorities.bundlePem, await issue())

  async function renew(): Promise<void> {
    const used = authorities
    const pair = await issue()
    if (used === authorities) source.replace(pair, used.bundlePem)
  }

  keyring.onNewBundle(async (next) => {
    authorities = next

    // A browser's exception is for one certificate, so it is kept while its CA stays.
    if (next.server.fingerprint !== keyring.current().server.fingerprint) await renew()
    else source.replace(source.current(), next.bundlePem)
  })

  const renewal: { timer: Timer | undefined } = { timer: undefined }

  const schedule = () => {
    const dueInMs = renewalTime(source.current().certificatePem) - clock.now()
    renewal.timer = clock.after(Math.min(Math.max(dueInMs, 1_000), LONGEST_TIMER_MS), async () => {
      try {
        await renew()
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
  { bundlePem, issuer }: LoadedCas,
  clusterId: string,
): Promise<CertificateSource> {
  const pair = await issueCoordinatorClient(issuer, clusterId, CLIENT_CERTIFICATE_VALID_FOR_MS)
  return createCertificateSource(bundlePem, pair)
}

/** How clients reach this coordinator; `own` stands for it when it listens on every address. */
export function advertisedAddress(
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
