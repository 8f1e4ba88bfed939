/** Logs in to the servers that a restore names, and reads their archives. */
import { errorChain, KeelsonError } from '@keelson/shared/errors'
import {
  type ArchiveCopy,
  agentSection,
  controlPlaneSection,
  fetchArchive,
  hasOwnCoordinator,
  inParallel,
  installedSection,
  parseSshAddress,
  type RestoreServer,
  sshUrl,
  surveyHost,
} from '../../../servers/index.ts'
import type { Session } from '../../../verb/index.ts'
import type { Logins } from './logins.ts'
import { type NewServerValues, openNewServer } from './new-server.ts'

/** A server that the command names. Only etcd members have an address. */
export interface NamedServer extends RestoreServer {
  readonly url: string
  /** The cluster of its coordinator or agent; empty for none. */
  readonly clusterId: string
}

/** Logs in one at a time, because each server may need a question about its host key. */
export async function openNamedServers(
  logins: Logins,
  urls: readonly string[],
): Promise<NamedServer[]> {
  const opened = []
  for (const ssh of urls.map(parseSshAddress)) {
    const host = await logins.connect(ssh).catch((error) => {
      const { code, details } = KeelsonError.from(error)
      const hint = `if ${ssh.host} is powered off, leave it out and pass --off with its node name`
      throw new KeelsonError(code, errorChain(error), { details: [...details, hint] })
    })

    await logins.lock(host, ssh.host)
    opened.push({ host, ssh })
  }

  const servers = await inParallel(opened, async ({ host, ssh }): Promise<NamedServer> => {
    const survey = await surveyHost(host, [agentSection, controlPlaneSection, installedSection])
    const { agent, controlPlane: state, installed } = survey
    return {
      name: state.memberName || agent.node || ssh.host,
      address: state.memberAddress,
      role: state.isWitness ? 'witness' : 'coordinator',
      clusterId: state.clusterId || agent.clusterId,
      url: sshUrl(ssh),
      host,
      installed,
      state,
    }
  })

  const twice = servers.find(
    ({ name }, index) => servers.findIndex((one) => one.name === name) < index,
  )
  if (twice) throw new KeelsonError('INVALID_ARGUMENT', `${twice.name} is named twice`)
  return servers
}

/** The servers of the control plane. If none has a coordinator, the first server is to get one. */
export async function controlPlaneAmong(
  session: Session,
  logins: Logins,
  servers: readonly NamedServer[],
  given: NewServerValues,
): Promise<NamedServer[]> {
  const present = servers.filter(
    (one) => (one.state.isManaged && one.address !== '') || hasOwnCoordinator(one),
  )
  if (present.some(({ role }) => role === 'coordinator')) return present

  const first = servers[0]!
  const { address, name, state } = await openNewServer(session, logins, first.url, given)
  if (state.hasOtherEtcd || state.hasEmbeddedStore) {
    const problem = `${name} has a store that was set up by hand, but no keelson-coordinator.service`
    throw new KeelsonError('FAILED_PRECONDITION', problem, {
      details: ['restore it there, with keelson-coordinator restore'],
    })
  }

  const others = present.filter((one) => one !== first)
  return [{ ...first, name, address, role: 'coordinator' }, ...others]
}

/** The archives on the servers. */
export async function fetchArchives(servers: readonly NamedServer[]): Promise<ArchiveCopy[]> {
  return (await inParallel(servers, fetchArchive)).filter((archive) => archive !== undefined)
}
