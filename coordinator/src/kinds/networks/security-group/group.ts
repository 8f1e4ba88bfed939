/** Creates, updates and deletes security groups. */
import { KeelsonError } from '@keelson/shared/errors'
import { plural, type SecurityGroupSpec, sameData } from '@keelson/shared/model'
import { createDraft, type StateView } from '../../../state/index.ts'
import type { CommandOf, Decision } from '../../common/command.ts'
import { checkVersion, isRepeatedCreate, newMeta, requireFound } from '../../common/lookup.ts'

/** Creates a security group. */
export function decideCreateGroup(
  state: StateView,
  command: CommandOf<'CreateSecurityGroup'>,
): Decision {
  const { labels, name, spec, stamp, tenant = '' } = command
  const draft = createDraft(state, stamp)
  if (isRepeatedCreate('security-group', state.table('securityGroup').get(name), spec, tenant)) {
    return draft.decision({ name })
  }

  checkGroups(state, tenant, name, spec)

  const meta = newMeta(name, labels, stamp, command)
  draft.put('securityGroup', name, { meta, spec, status: { machineCount: 0 } })
  draft.event('Normal', 'SecurityGroupCreated', `security-group/${name}`, describe(spec))
  return draft.decision({ name })
}

/** Replaces the spec. */
export function decideUpdateGroup(
  state: StateView,
  command: CommandOf<'UpdateSecurityGroup'>,
): Decision {
  const { expectedResourceVersion, name, spec, stamp } = command
  const before = requireFound(state.table('securityGroup').get(name), 'security-group', name)
  checkVersion('security-group', name, before.meta, expectedResourceVersion)
  checkGroups(state, before.meta.tenant ?? '', name, spec)

  const draft = createDraft(state, stamp)
  if (sameData(spec, before.spec)) return draft.decision({ name })

  const meta = { ...before.meta, generation: before.meta.generation + 1 }
  draft.put('securityGroup', name, { ...before, meta, spec })
  draft.event('Normal', 'SecurityGroupUpdated', `security-group/${name}`, describe(spec))
  return draft.decision({ name })
}

/** Deletes a security group that no other names. */
export function decideDeleteGroup(
  state: StateView,
  { name, stamp }: CommandOf<'DeleteSecurityGroup'>,
): Decision {
  requireFound(state.table('securityGroup').get(name), 'security-group', name)
  const users = [...state.table('securityGroup').values()].flatMap((other) =>
    other.meta.name !== name && other.spec.rules.some((rule) => rule.groups.includes(name))
      ? other.meta.name
      : [],
  )
  if (users.length > 0) {
    throw new KeelsonError(
      'FAILED_PRECONDITION',
      `security group "${name}" is referenced by the rules of ${users.sort().join(', ')}`,
      { reason: 'in-use' },
    )
  }

  const draft = createDraft(state, stamp)
  draft.remove('securityGroup', name)

  const subject = `security-group/${name}`
  draft.event('Normal', 'SecurityGroupDeleted', subject, 'deleted')
  return draft.decision({ name })
}

const describe = ({ rules }: SecurityGroupSpec) => plural(rules.length, 'rule')

/** A rule can name its own group, which lets the group's VMs reach each other. */
function checkGroups(
  state: StateView,
  tenant: string,
  own: string,
  { rules }: SecurityGroupSpec,
): void {
  for (const name of rules.flatMap(({ groups }) => groups)) {
    const other = state.table('securityGroup').get(name)
    if (name !== own && (!other || (other.meta.tenant ?? '') !== tenant)) {
      throw new KeelsonError('NOT_FOUND', `security group "${name}" does not exist`)
    }
  }
}
