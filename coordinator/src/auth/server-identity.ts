/**
 * The coordinator's advertised address and its TLS certificates, which are issued at each start.
 */
import { isIP } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'
import { type CertificateSource, createCertificateSource } from '@keelson/shared/grpc'
import type { Logger } from '@keelson/shared/logging'
import {
  BACKDATED_MS,
  issueCoordinatorClient,
  issueServerCertificate,
  validityOf,
} from '@keelson/shared/pki'
import { type Clock, type Rng, startReconcileLoop } from '@keelson/shared/runtime'
import type { RunOptions } from '../config/index.ts'
import type { Keyring, LoadedCas } from './authority/index.ts'

const DAY_MS = 24 * 3_600_000
/** In both directions, so that a node whose clock is wrong can connect and be reported. */
const SERVER_CERTIFICATE_VALID_FOR_MS = 30 * DAY_MS
const RENEW_AFTER_MS = 20 * DAY_MS
const CHECK_MS = 2_000
/** It is looked at when a call begins. */
const CLIENT_CERTIFICATE_VALID_FOR_MS = 3_600_000

interface IdentityDeps {
  readonly clock: Clock
  readonly rng: Rng
  readonly log: Pick<Logger, 'error' | 'info'>
}

/** A certificate for this process, made again at each start and renewed while it runs. */
export async function serverIdentity(
  keyring: Keyring,
  options: RunOptions,
  { clock, log, rng }: IdentityDeps,
) {
  const names = serverNames(options)
  let authorities = keyring.current()
  const issue = () =>
    issueServerCertificate(authorities.server, {
      commonName: 'keelson-coordinator',
      ...names,
      validForMs: SERVER_CERTIFICATE_VALID_FOR_MS,
      backdatedMs: SERVER_CERTIFICATE_VALID_FOR_MS,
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

  // A timer for the whole lifetime would miss a correction of the clock, as by NTP after a boot.
  const renewal = startReconcileLoop({
    name: 'server-certificate',
    clock,
    rng,
    periodMs: CHECK_MS,
    async pass() {
      const { notBefore } = validityOf(source.current().certificatePem)
      const ageMs = clock.now() - (notBefore + SERVER_CERTIFICATE_VALID_FOR_MS)
      if (ageMs >= -BACKDATED_MS && ageMs < RENEW_AFTER_MS) return

      await renew()
      log.info({ ageMs }, 'the server certificate was renewed')
    },
    onError: (err) => log.error({ err }, 'the server certificate cannot be renewed'),
  })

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
