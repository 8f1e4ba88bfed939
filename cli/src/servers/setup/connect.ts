/** Connects to all servers of a setup, locks and surveys them, and reports every failure. */
import { lookup } from 'node:dns/promises'
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import { connectSsh, type RemoteHost, type SshAddress } from '@keelson/shared/exec'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import { lockServer, type Report } from '../host/index.ts'
import { connectHost, parseSshAddress, readKnownHosts, sshUrl } from '../ssh/index.ts'
import { surveyHost } from '../survey/index.ts'
import type { LoginAnswers } from './answers.ts'
import { agrees } from './questions.ts'
import { type SurveyedServer, setupSections } from './survey.ts'

/** A surveyed server with an open connection, which holds its lock. */
export interface Server extends SurveyedServer {
  readonly host: RemoteHost
}

/** How to open the servers. */
export interface OpenOptions {
  readonly login: LoginAnswers
  /** Coordinators that the servers must reach. */
  readonly coordinators?: readonly string[]
  readonly report: Report
  /** Closes the connections. */
  readonly cleanup: DisposableStack
}

const MOST_SERVERS = 64
const SCAN_TIMEOUT_MS = 20_000

/** Normalizes SSH addresses. Raises INVALID_ARGUMENT for none, too many or a repeated one. */
export function checkAddresses(addresses: readonly string[]): string[] {
  if (addresses.length === 0 || addresses.length > MOST_SERVERS)
    throw usageError(`name 1 to ${MOST_SERVERS} servers, such as ssh://root@10.0.0.1`)
  const urls = addresses.map((address) => sshUrl(parseSshAddress(address)))
  const repeated = urls.find((url, index) => urls.indexOf(url) < index)
  if (repeated) throw usageError(`${repeated} is listed twice`)
  return urls
}

/** Returns the servers that could be surveyed. The others are failures in the report. */
export async function openServers(
  session: Session,
  urls: readonly string[],
  options: OpenOptions,
): Promise<Server[]> {
  const { cleanup, coordinators = [], login, report } = options
  const reported =
    (url: string) =>
    (error: unknown): undefined => {
      report.fail(
        url,
        [errorChain(error), ...(error instanceof KeelsonError ? error.details : [])].join('; '),
      )
    }
  session.progress.show('connecting')
  const keys = await Promise.all(
    urls.map((url) =>
      scanHostKey(parseSshAddress(url), session.terminal.signal).catch(reported(url)),
    ),
  )
  const shown = urls.flatMap((url, index) => (keys[index] ? [{ url, key: keys[index] }] : []))
  const surveys: Promise<Server | undefined>[] = []
  // One login at a time, because each may rewrite the file of known hosts.
  for (const { key, url } of await trustedOf(session, shown, options)) {
    session.progress.show('checking the servers')
    const host = await connectHost(session, parseSshAddress(url), { ...login, hostKey: key }).catch(
      reported(url),
    )
    if (!host) continue
    cleanup.defer(() => host.close())
    surveys.push(surveyServer(session, url, host, coordinators).catch(reported(url)))
  }
  const servers = await Promise.all(surveys)
  session.terminal.signal.throwIfAborted()
  session.progress.clear()
  return servers.filter((server) => server !== undefined)
}

/** Raises UNAVAILABLE unless the server accepts a new SSH connection. */
export async function probeSsh({ terminal }: Session, url: string): Promise<void> {
  await scanHostKey(parseSshAddress(url), terminal.signal)
}

/** Reads a host key's fingerprint without logging in. */
export async function scanHostKey(address: SshAddress, signal: AbortSignal): Promise<string> {
  let shown = ''
  await connectSsh(address, {
    privateKeys: [],
    connectTimeoutMs: SCAN_TIMEOUT_MS,
    signal,
    async isTrusted(fingerprint) {
      shown = fingerprint
      return false
    },
  }).catch((error: unknown) => {
    if (shown === '') throw error
  })
  return shown
}

interface HostKey {
  readonly url: string
  readonly key: string
}

/** New keys are confirmed with one question. A changed key needs --host-key. */
async function trustedOf(
  session: Session,
  shown: readonly HostKey[],
  { login, report }: OpenOptions,
): Promise<HostKey[]> {
  const known = new Map((await readKnownHosts(session.terminal)).map(({ key, ssh }) => [ssh, key]))
  let untrusted = shown.filter(
    ({ key, url }) => known.get(url) !== key && !login.hostKey.includes(key),
  )
  const unknown = untrusted.filter(({ url }) => !known.has(url))
  if (unknown.length > 0 && session.terminal.ask && login.hostKey.length === 0) {
    for (const { key, url } of unknown) session.progress.note(`${url} has the host key ${key}`)
    if (await agrees(session, 'Trust these host keys?'))
      untrusted = untrusted.filter((one) => !unknown.includes(one))
  }
  for (const { key, url } of untrusted)
    report.fail(
      url,
      `its SSH host key ${known.has(url) ? 'has CHANGED' : 'is unknown'}; verify it on the server, then pass --host-key ${key}`,
    )
  return shown.filter((one) => !untrusted.includes(one))
}

async function surveyServer(
  { terminal }: Session,
  ssh: string,
  host: RemoteHost,
  coordinators: readonly string[],
): Promise<Server> {
  await lockServer(host, ssh)
  const found = await surveyHost(
    host,
    setupSections(coordinators, () => terminal.clock.now()),
  )

  // The record of a node whose agent was removed must not select its disks again.
  const isStale = found.record?.isComplete && found.agent.clusterId === ''
  const survey = isStale ? { ...found, record: undefined } : found

  const resolved = await lookup(parseSshAddress(ssh).host, { all: true })
  const name = survey.agent.node || survey.record?.server.name || nodeNameOf(survey.hostName)
  const sshAddresses = resolved.map(({ address }) => address)
  return { name: checkName('node', name), ssh, sshAddresses, host, survey, facts: survey }
}
