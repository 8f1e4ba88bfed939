/** Builds the status conditions that say whether a SecurityGroup is in effect, or why not. */
import { appClosedBy, type ConditionInput } from '../apps-group/index.ts'
import type { AppReference, SecurityGroup } from './definition.ts'
import { restrictedDirections } from './rules.ts'

function not(type: string, reason: string, message: string): ConditionInput {
  return { type, status: 'False', reason, message }
}

/** The group applies to some pods. */
export function appliedCondition(group: SecurityGroup, members: number): ConditionInput {
  const limits = restrictedDirections(group)
  const does = limits.length > 0 ? `limits ${limits.join(' and ')}` : 'limits nothing itself'
  const whose = members === 1 ? 'has 1 pod' : `has ${members || 'no'} pods`
  const closed = appClosedBy(group)
  const why = closed && `: keeps ${closed.kind} ${closed.name} closed until it joins a new group`
  const message = `${does}, ${whose}${why ?? ''}`
  return { type: 'Ready', status: 'True', reason: 'Enforced', message }
}

/** Without a tenant's network policies, the group would block the platform itself. */
export function noTenantCondition(namespace: string): ConditionInput {
  return not(
    'Ready',
    'NoTenant',
    `namespace ${namespace} has no tenant, so no rules are enforced there`,
  )
}

/** A policy with this name already exists and has another owner. */
export function nameTakenCondition(name: string): ConditionInput {
  const message =
    `CiliumNetworkPolicy ${name} is not managed by Keelson, so the rules are not enforced: ` +
    'delete it, or rename the group'

  return not('Ready', 'NameTaken', message)
}

/** Parts of it that the network cannot carry out. */
export function unsupportedRulesCondition(fields: readonly string[]): ConditionInput {
  const message = `${fields.join(', ')}: domain rules require Cilium, so members cannot reach these domains`
  return not('Complete', 'NetworkTooPlain', message)
}

/** What it names and is not there. */
export function unknownReferencesCondition(
  apps: readonly AppReference[],
  groups: readonly string[],
): ConditionInput {
  const names = [
    ...apps.map(({ kind, name }) => `${kind} ${name}`),
    ...groups.map((name) => `SecurityGroup ${name}`),
  ]

  const message = `there is no ${names.join(', no ')}: the reference matches no pods until it exists`
  return not('Resolved', 'NotFound', message)
}
