import { errorChain, KeelsonError } from '@keelson/shared/errors'
import type { RemoteHost } from '@keelson/shared/exec'
import { checkName, nodeNameOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import type { Session } from '../../verb/index.ts'
import { lockServer, type Report } from '../host/index.ts'
import { connectHost, isSameServer, type Login, parseSshAddress, sshUrl } from '../ssh/index.ts'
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

/** Normalizes SSH addresses. Raises INVALID_ARGUMENT for none, too many or a repeated one. */
export function checkAddresses(addresses: readonly string[]): string[] {
  if (addresses.length === 0 || addresses.length > MOST_SERVERS) {
    throw usageError(`name 1 to ${MOST_SERVERS} servers, such as ssh://root@10.0.0.1`)
  }

  const urls = addresses.map((address) => sshUrl(parseSshAddress(address)))
  const repeated = urls.find((url, index) =>
    urls.slice(0, index).some((other) => isSameServer(url, other)),
  )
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
  const surveys = new Map<string, Promise<Server | undefined>>()
  const newKeys = new Map<string, string>()

  function fail(url: string, error: unknown): undefined {
    report.fail(url, [errorChain(error), ...KeelsonError.from(error).details].join('; '))
  }

  async function open(url: string, confirmedKey?: string): Promise<void> {
    session.progress.show(`connecting to ${url}`)

    try {
      const host = await connectHost(session, parseSshAddress(url), {
        identityFile: login.identityFile,
        hostKey: confirmedKey,
        trustedKeys: login.hostKey,
        async confirmNewKey(key) {
          newKeys.set(url, key)
          return false
        },
      })

      cleanup.defer(() => host.close())
      surveys.set(
        url,
        surveyServer(session, url, host, coordinators).catch((error) => fail(url, error)),
      )
    } catch (error) {
      const awaitsConfirmation = newKeys.has(url) && !confirmedKey
      if (!awaitsConfirmation) fail(url, error)
    }
  }

  // One login at a time, because each may ask for a password and rewrite the file of known hosts.
  for (const url of urls) await open(url)

  const isConfirmed = login.hostKey.length === 0 && (await confirmKeys(session, newKeys))
  for (const [url, key] of newKeys) {
    if (isConfirmed) {
      await open(url, key)
    } else {
      report.fail(
        url,
        `its SSH host key is unknown; verify it on the server, then pass --host-key ${key}`,
      )
    }
  }

  session.progress.show('checking the servers')

  const servers = await Promise.all(urls.map((url) => surveys.get(url)))
  session.terminal.signal.throwIfAborted()
  session.progress.clear()
  return servers.filter((server) => server !== undefined)
}

/** Asks one question for the new keys of all servers. */
async function confirmKeys(session: Session, keys: ReadonlyMap<string, string>): Promise<boolean> {
  if (keys.size === 0 || !session.terminal.ask) return false

  session.progress.clear()
  for (const [url, key] of keys) session.terminal.stderr.write(`${url} has the host key ${key}\n`)
  return agrees(session, 'Trust these host keys?')
}

async function surveyServer(
  { terminal }: Session,
  ssh: string,
  host: Login,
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

  const name = survey.agent.node || survey.record?.server.name || nodeNameOf(survey.hostName)
  const sshAddresses = await host.addresses()
  return { name: checkName('node', name), ssh, sshAddresses, host, survey }
}
