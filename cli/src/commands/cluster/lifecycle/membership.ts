/** `keelson cluster coordinator add`, `remove` and `replace`. */
import { KeelsonError } from '@keelson/shared/errors'
import { hostOf } from '@keelson/shared/model'
import {
  type EtcdView,
  inspectServers,
  memberAt,
  parseSshAddress,
  prepareEtcdMember,
  readEtcdAuthority,
  refuseProblems,
  resetMember,
  serverProblems,
  sharesAuthority,
} from '../../../servers/index.ts'
import {
  argument,
  choice,
  defineVerb,
  type Session,
  toggle,
  type Verb,
} from '../../../verb/index.ts'
import {
  type ControlPlane,
  discover,
  type ListedServer,
  requireHealthyEtcd,
  requireManaged,
} from './discovery.ts'
import { checkJoining, join, stageSoftware } from './joining.ts'
import {
  checkLeaving,
  describeLeaving,
  forget,
  leave,
  serversNamed,
  unknownServer,
} from './leaving.ts'
import { createLogins, loginFlags } from './logins.ts'
import { protectFromVms } from './nat-rules.ts'
import { type NewServer, newServerFlags, openNewServer } from './new-server.ts'
import { approve, printOutcome, reporter, yesFlag } from './prompts.ts'

const serverArgument = argument('name or address of the coordinator or witness', 'node')
const urlArgument = argument('SSH address of the new server, such as ssh://root@10.0.0.4')
const removalFlags = {
  force: toggle('proceed even if offline nodes know no other coordinator'),
  yes: yesFlag,
} as const

/** `cluster coordinator add`. */
export const add: Verb = defineVerb({
  name: 'add',
  summary: 'add a coordinator and an etcd member over SSH',
  description:
    'The server joins etcd as a learner, and gets a vote once it has caught up. The other ' +
    'coordinators then restart one at a time. Repeat the command to resume it.',
  args: { url: urlArgument },
  flags: { witness: toggle('add only an etcd member, without a coordinator'), ...newServerFlags },
  examples: [
    'cluster coordinator add ssh://10.0.0.2',
    'cluster coordinator add ssh://10.0.0.3 --witness --dry-run',
  ],
  async run({ args, flags, session }) {
    using logins = createLogins(session, flags)
    await logins.connect(parseSshAddress(args.url))

    const plane = await discover(session, logins)
    const { healthy } = requireManaged(plane)
    const found = await openNewServer(session, logins, args.url, flags, healthy[0]!.address)
    const server: NewServer = { ...found, role: flags.witness ? 'witness' : 'coordinator' }
    requireHealthyEtcd(plane)

    const members = healthy.filter(({ address }) => address !== server.address)
    await checkJoining(plane, members, server)
    if (!(await approve(session, [describeJoining(server)], flags))) return

    const release = await stageSoftware(session, plane, server, flags.release)
    await protectFromVms(session, logins, plane.nodes, server)
    await join(session, members, server, release)
    warnOfTwoVoters(session, members.length + 1)
    await printOutcome(session, `${server.role}/${server.name}`, 'added', {
      address: server.address,
    })
  },
})

/** `cluster coordinator remove`. */
export const remove: Verb = defineVerb({
  name: 'remove',
  summary: 'remove a coordinator and its etcd member over SSH',
  description:
    'Also removes a witness, or a server that is down. Refuses if etcd would lose its quorum or no ' +
    'coordinator would be left. The server stays a node.',
  args: { server: serverArgument },
  flags: { ...removalFlags, ...loginFlags },
  examples: [
    'cluster coordinator remove n3 --dry-run',
    'cluster coordinator remove 10.0.0.3 --yes',
  ],
  async run({ args, flags, session }) {
    using logins = createLogins(session, flags)
    const plane = await discover(session, logins)
    const { members } = requireManaged(plane)

    // If two share a name, the one that is down comes last.
    const leaving = serversNamed(plane, args.server).at(-1)
    if (!leaving) throw unknownServer(plane, args.server)

    checkLeaving(plane, leaving, flags.force)
    warnOfTwoVoters(
      session,
      members.filter((one) => !one.isLearner && one.address !== leaving.address).length,
    )

    if (!(await approve(session, describeLeaving(leaving), flags))) return

    await leave(session, plane, leaving)
    await forget(session, leaving)
    await printOutcome(session, `coordinator/${leaving.name}`, 'removed', {
      address: leaving.address,
    })
  },
})

/** `cluster coordinator replace`. */
export const replace: Verb = defineVerb({
  name: 'replace',
  summary: 'replace a coordinator and its etcd member over SSH',
  description:
    'A working server is removed after its replacement has joined, and a failed one before. The ' +
    'replacement can be the same server after a reinstallation. Repeat the command to resume it.',
  args: { server: serverArgument, url: urlArgument },
  flags: {
    role: choice(
      ['coordinator', 'witness'],
      "the new server's role (default: that of the old one)",
    ),
    ...removalFlags,
    ...newServerFlags,
  },
  examples: [
    'cluster coordinator replace n3 ssh://10.0.0.4',
    'cluster coordinator replace n3 ssh://10.0.0.3 --dry-run',
  ],
  async run({ args, flags, session }) {
    using logins = createLogins(session, flags)
    await logins.connect(parseSshAddress(args.url))

    const plane = await discover(session, logins)
    const etcd = requireManaged(plane)
    const found = await openNewServer(session, logins, args.url, flags, etcd.healthy[0]!.address)
    const { old, role } = matchReplacement(plane, args.server, found)
    const server: NewServer = { ...found, role: flags.role ?? role }
    const leavesFirst = old !== undefined && (!isHealthy(etcd, old) || old.name === server.name)
    const members = etcd.healthy.filter(
      ({ address }) => address !== server.address && !(leavesFirst && address === old.address),
    )

    requireHealthyEtcd(plane, old?.address)
    if (leavesFirst) checkLeaving(plane, old, flags.force)

    await checkJoining(plane, members, server)

    const [joining, leaving] = [describeJoining(server), old ? describeLeaving(old) : []]
    if (
      !(await approve(session, leavesFirst ? [...leaving, joining] : [joining, ...leaving], flags))
    ) {
      return
    }

    const release = await stageSoftware(session, plane, server, flags.release)
    await protectFromVms(session, logins, plane.nodes, server)

    const isInPlace = old?.address === server.address
    if (leavesFirst) {
      // The server's etcd version is known only now.
      refuseProblems(serverProblems(await inspectServers([...members, server])))

      // This records the role on the new server, for a repeat that no longer finds the old one.
      if (!server.state.hasEtcdData) {
        await prepareEtcdMember(session, server, await readEtcdAuthority(members[0]!), {
          release,
          report: reporter(session),
        })
      }

      if (isInPlace) await resetMember(session, etcd, server, reporter(session))
      else await leave(session, plane, old)
    }

    await join(session, members, server, release)

    if (old && !leavesFirst) {
      const grown = await discover(session, logins)
      const current = { ...old, server: serversNamed(grown, old.address)[0]?.server }
      checkLeaving(grown, current, flags.force)
      await leave(session, grown, current)
    }

    if (old && !isInPlace) await forget(session, old)

    const outcome = old ? `has replaced ${old.name}` : 'is a healthy member'
    await printOutcome(session, `${server.role}/${server.name}`, outcome, {
      address: server.address,
    })
  },
})

/** The server that has yet to leave, if any, and the new one's role. */
function matchReplacement(
  plane: ControlPlane,
  given: string,
  found: NewServer,
): { readonly old: ListedServer | undefined; readonly role: NewServer['role'] } {
  const etcd = requireManaged(plane)
  const named = serversNamed(plane, given)
  const hasBegun = sharesAuthority(found, etcd.healthy[0]!)
  const isComplete =
    isHealthy(etcd, found) &&
    plane.status.storeMembers.some(({ endpoint }) => hostOf(endpoint) === found.address)
  if (named.length === 0 && (!hasBegun || isComplete)) throw unknownServer(plane, given)

  const old =
    named.find(({ address }) => address !== found.address) ??
    named.find((one) => !isHealthy(etcd, one))
  // This looks like an interrupted replacement, but is more likely a mistyped address.
  if (
    old &&
    memberAt(etcd.members, old.address) &&
    isHealthy(etcd, found) &&
    etcd.members.length % 2 === 1
  ) {
    throw new KeelsonError('FAILED_PRECONDITION', `${found.name} is already an etcd member`, {
      details: [`name another server, or run: keelson cluster coordinator remove ${old.name}`],
    })
  }

  const oldRole = old?.server?.role ?? (old?.apiAddress ? 'coordinator' : 'witness')
  const ownRole = found.state.isWitness ? 'witness' : 'coordinator'
  return {
    old,
    role: hasBegun && found.state.memberName !== '' ? ownRole : oldRole,
  }
}

function isHealthy({ healthy }: EtcdView, { address }: Pick<ListedServer, 'address'>): boolean {
  return healthy.some((one) => one.address === address)
}

function describeJoining({ address, name, role }: NewServer): string {
  return `Add ${name} (${address}) as a ${role} with an etcd member.`
}

function warnOfTwoVoters({ progress }: Session, voters: number): void {
  if (voters === 2) {
    progress.warn(
      'with two etcd members, the failure of either stops the control plane; add a third',
    )
  }
}
