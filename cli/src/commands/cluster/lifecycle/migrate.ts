/** `keelson cluster coordinator migrate`: from the embedded store to an etcd that can grow. */
import { KeelsonError } from '@keelson/shared/errors'
import {
  findRelease,
  installStateBackups,
  migrateToEtcd,
  recordNode,
  type ServerState,
} from '../../../servers/index.ts'
import { argument, defineVerb, type Verb } from '../../../verb/index.ts'
import { createLogins } from './logins.ts'
import { installControlPlanePackages, newServerFlags, openNewServer } from './new-server.ts'
import { approve, printOutcome, reporter, yesFlag } from './prompts.ts'

/** The verb. It needs no API, which is down if the command was interrupted. */
export const migrate: Verb = defineVerb({
  name: 'migrate',
  summary: 'move a single coordinator from its embedded store to etcd',
  description:
    "Installs etcd and this CLI's release on the coordinator's server, so that more coordinators " +
    'can be added. The API is down during the copy. The embedded store is kept in /var/lib/keelson.',
  args: { url: argument("SSH address of the coordinator's server") },
  flags: { yes: yesFlag, ...newServerFlags },
  examples: [
    'cluster coordinator migrate ssh://10.0.0.1 --dry-run',
    'cluster coordinator migrate ssh://10.0.0.1 --yes',
  ],
  async run({ args, flags, session }) {
    using logins = createLogins(session, flags)
    const server = await openNewServer(session, logins, args.url, flags)
    const { address, name, state } = server
    const problem = whyNotMigrate(state)
    if (problem) throw new KeelsonError('FAILED_PRECONDITION', `cannot migrate ${name}: ${problem}`)

    const plan = `Stop the coordinator on ${name}, and move cluster ${state.clusterId} to a new etcd at ${address}.`
    if (!(await approve(session, [plan], flags))) return

    const release = await findRelease(session, flags.release)
    await installControlPlanePackages(session, server)
    await migrateToEtcd(session, server, { release, report: reporter(session) })
    await installStateBackups(server.host)
    await recordNode(session.terminal, name, server.url)
    await printOutcome(session, `coordinator/${name}`, 'runs on etcd', { address })
  },
})

function whyNotMigrate(state: ServerState): string | undefined {
  if (state.hasOtherEtcd) return 'etcd.service is running there'

  if (state.isRecovering) {
    return 'its recovery was interrupted; repeat keelson cluster restore, or recover'
  }

  if (state.hasEmbeddedStore && state.knownVoters.length > 0) {
    return 'it has both an embedded store and an etcd that has been in use'
  }

  if (state.clusterId === '' || !(state.hasEmbeddedStore || state.hasEtcdData)) {
    return 'it has no embedded store in /var/lib/keelson'
  }

  return undefined
}
